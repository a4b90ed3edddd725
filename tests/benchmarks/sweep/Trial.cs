using System.Diagnostics;
using CliWrap;

namespace RaftQueue.Sweep;

/// <summary>One run of a row at one size. It generates the inputs, and measures the work.</summary>
internal sealed class Trial(Site site, int size, int seed)
{
    private readonly Random _random = new(seed ^ size);

    public Site Site => site;

    public Api Api => site.Api;

    public int Size => size;

    /// <summary>The trial's queue, and the prefix of its other names.</summary>
    public string Queue { get; } = $"q{size}x";

    public Cost Cost { get; private set; }

    /// <summary>Whether the cost includes the start of a process.</summary>
    public bool StartedProcess { get; private set; }

    public int Next(int bound) => _random.Next(Math.Max(1, bound));

    public string Text(int length) => _random.GetString("abcdefghijklmnopqrstuvwxyz", length);

    /// <summary>Returns a key that no other job has, and that does not sort by its number.</summary>
    public string Key(int number) => $"{Text(8)}-{number}";

    /// <summary>Returns a JSON object of about 100 bytes.</summary>
    public string Payload(int number) => $"{{\"number\":{number},\"customer\":{Next(100_000)},\"text\":\"{Text(60)}\"}}";

    public string[] Payloads() => [.. Enumerable.Range(0, size).Select(Payload)];

    /// <summary>Returns the trial's jobs, each with the further members for its number.</summary>
    public string[] Jobs(Func<int, string>? members = null) =>
        [
            .. Enumerable
                .Range(0, size)
                .Select(i => (Payload: Payload(i), Members: members?.Invoke(i)))
                .Select(job => $"{{'type':'sweep','payload':{job.Payload}{(job.Members is [_, ..] ? "," : "")}{job.Members}}}"),
        ];

    public Task<List<string>> FillAsync(Func<int, string>? members = null) => Api.EnqueueAsync(Queue, Jobs(members));

    /// <summary>Measures work whose client is this process, or the given one.</summary>
    public Task MeasureAsync(int items, Func<Task> work, int? client = null) =>
        MeasureAsync(items, work, () => CpuTime.Of(client ?? Environment.ProcessId));

    /// <summary>Measures a command that handles <see cref="Size"/> items, and returns its lines of output.</summary>
    public async Task<string[]> MeasureCommandAsync(FormattableString command, string input = "")
    {
        StartedProcess = true;
        ChildProcess? process = null;
        await MeasureAsync(
            size,
            () => Task.FromResult(process = site.Start(command, PipeSource.FromString(input)).AssertExit(0)),
            CpuTime.OfExitedChildren
        );
        return process!.Output;
    }

    /// <summary>Checks how many jobs are in a state, or in "one or another", in all queues of the trial.</summary>
    public async Task ExpectAsync(string state, int count)
    {
        int found = await Api.ItemsAsync("queues?limit=1000", "queues")
            .Where(queue => ((string)queue["name"]!).StartsWith(Queue, StringComparison.Ordinal))
            .AggregateAsync(0, (sum, queue) => sum + state.Split(" or ").Sum(each => (int)queue["counts"]![each]!));
        Assert.True(found == count, $"{found} jobs are {state} instead of {count}.");
    }

    private async Task MeasureAsync(int items, Func<Task> work, Func<double> clientCpuUs)
    {
        // The garbage of the preparation is not part of the work.
        GC.Collect();
        var clock = Stopwatch.StartNew();
        Cost before = Read(0);
        await work();
        Cost = Read(items).Minus(before);

        Cost Read(int done) => new(done, site.NodesCpuUs, clientCpuUs(), clock.Elapsed.TotalMicroseconds);
    }
}
