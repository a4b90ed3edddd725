using System.CommandLine;
using System.Text;
using RaftQueue.Bench;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Jobs;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Implements <c>raftqueue bench</c>, which generates load on a cluster and reports throughput and latency.</summary>
internal static class BenchCommand
{
    private const int DefaultSeconds = 10;

    private static readonly Argument<BenchMode> Mode = new("MODE")
    {
        Description =
            "enqueue: only enqueue jobs. cycle: enqueue, lease and acknowledge until all jobs are done. "
            + "reschedule: lease scheduled jobs ahead of time and reschedule them.",
        DefaultValueFactory = _ => BenchMode.Enqueue,
    };

    private static readonly Option<long?> Jobs = new("--jobs")
    {
        Description = "Total number of jobs, rounded down to whole batches.",
        HelpName = "N",
    };

    private static readonly Option<double?> Seconds = new("--seconds")
    {
        Description = $"How long to enqueue, in seconds. Default: {DefaultSeconds}, unless --jobs is given.",
        HelpName = "S",
    };

    private static readonly Option<int> PayloadBytes = new("--payload-bytes")
    {
        Description = "Size of each JSON payload in bytes.",
        HelpName = "N",
        DefaultValueFactory = _ => 100,
    };

    private static readonly Option<string> Queue = new("--queue")
    {
        Description = "The queue to use.",
        HelpName = "QUEUE",
        DefaultValueFactory = _ => "bench",
    };

    private static readonly Option<int> Connections = new("--connections")
    {
        Description = "Number of connections. Each sends one request at a time.",
        HelpName = "N",
        DefaultValueFactory = _ => 1,
    };

    private static readonly Option<int> Batch = new("--batch")
    {
        Description = "Number of jobs per request.",
        HelpName = "N",
        DefaultValueFactory = _ => 1,
    };

    private static readonly Option<TimeSpan?> DelayOver = Durations.Option(
        "--delay-over",
        "30d",
        "Give each enqueued or rescheduled job a uniformly random delay up to this duration. Default: no delay, "
            + "or 30d in reschedule mode."
    );

    private static readonly Option<DateTimeOffset?> RunAt = Times.Option(
        "--run-at",
        "In enqueue mode, make all jobs due at this time."
    );

    private static readonly Option<TimeSpan?> PullAhead = Durations.Option(
        "--pull-ahead",
        "365d",
        "In reschedule mode, lease jobs that are due within this duration. Default: 365d."
    );

    private static readonly Option<double?> Rate = new("--rate")
    {
        Description = "Target rate in jobs per second across all connections. Default: unlimited.",
        HelpName = "N",
    };

    private static readonly Option<bool> Any = new("--any")
    {
        Description = "Spread the connections over all servers instead of connecting only to the leader.",
    };

    public static Command Build()
    {
        Mode.AcceptOnlyFromAmong("enqueue", "cycle", "reschedule");
        Command command = ClientCommand.Build(
            "bench",
            "Generate load on a cluster and measure throughput and latency.",
            [Mode, Jobs, Seconds, PayloadBytes, Queue, Connections, Batch, DelayOver, RunAt, PullAhead, Rate, Any],
            RunAsync
        );
        command.Add(BenchDiskCommand.Build());
        return command;
    }

    private static async Task<int> RunAsync(ClientCommand run)
    {
        BenchOptions options = Read(run);
        ClusterInfo? cluster = null;
        try
        {
            cluster = await run.Client.Administration.GetClusterAsync();
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            Console.Error.WriteLine("raftqueue: finding the leader needs the read role, so all servers are used, as with --any.");
            options = options with { SpreadOverAll = true };
        }

        using var signals = new StopSignals();
        BenchReport report = await BenchRun.RunAsync(options, cluster, signals.Stop);
        if (run.IsJson)
            JsonLine.Write(report.ToJson());
        else
            report.WriteTo(Console.Out);
        return report.IsComplete ? ExitCode.Success : ExitCode.Failed;
    }

    private static BenchOptions Read(ClientCommand run)
    {
        ParseResult parsed = run.Parsed;
        string queue = parsed.GetValue(Queue)!;
        if (!QueueName.IsValid(Encoding.UTF8.GetBytes(queue)))
            throw new UsageException($"--queue is \"{queue}\"; it must have 1 to 128 characters from A-Z a-z 0-9 . _ : -");
        if (parsed.GetValue(Jobs) < 1)
            throw new UsageException($"--jobs is {parsed.GetValue(Jobs)}; it must be at least 1.");
        if (parsed.GetValue(Seconds) is <= 0 or > 86_400)
            throw new UsageException($"--seconds is {parsed.GetValue(Seconds)}; it must be greater than 0 and at most 86400.");
        double? seconds = parsed.GetValue(Seconds) ?? (parsed.GetValue(Jobs) is null ? DefaultSeconds : null);
        if (parsed.GetValue(Rate) is <= 0 or > 1e7)
            throw new UsageException($"--rate is {parsed.GetValue(Rate)}; it must be greater than 0 and at most 10000000.");
        if (parsed.GetValue(RunAt) is not null && parsed.GetValue(DelayOver) is not null)
            throw new UsageException("--delay-over and --run-at cannot be used together.");
        BenchMode mode = parsed.GetValue(Mode);
        TimeSpan? delayOver = parsed.GetValue(DelayOver) ?? (mode == BenchMode.Reschedule ? TimeSpan.FromDays(30) : null);
        UsageException.ThrowIfOutOfRange("--payload-bytes", parsed.GetValue(PayloadBytes), 2, 1 << 20);
        UsageException.ThrowIfOutOfRange("--connections", parsed.GetValue(Connections), 1, 1024);
        UsageException.ThrowIfOutOfRange("--batch", parsed.GetValue(Batch), 1, 1000);
        return new BenchOptions
        {
            Mode = mode,
            Servers = run.Settings.Servers(parsed),
            Token = run.Settings.Token(parsed),
            Trust = Trust.Only(run.Settings.Authorities(parsed)),
            ReadLoadAsync = server => run.QueryNodeAsync(server.AbsoluteUri, ServerLoad.ReadAsync),
            Queue = queue,
            Jobs = parsed.GetValue(Jobs),
            Time = seconds is { } time ? TimeSpan.FromSeconds(time) : null,
            PayloadBytes = parsed.GetValue(PayloadBytes),
            Connections = parsed.GetValue(Connections),
            Batch = parsed.GetValue(Batch),
            DelayOverMs = (long)(delayOver ?? TimeSpan.Zero).TotalMilliseconds,
            RunAt = parsed.GetValue(RunAt),
            PullAheadMs = (long)(parsed.GetValue(PullAhead) ?? TimeSpan.FromDays(365)).TotalMilliseconds,
            Rate = parsed.GetValue(Rate),
            SpreadOverAll = parsed.GetValue(Any),
        };
    }
}
