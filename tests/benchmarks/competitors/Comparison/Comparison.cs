using System.Collections.Concurrent;
using System.Diagnostics;
using RaftQueue.Benchmarks;

namespace RaftQueue.Competitors;

/// <summary>Defines the rows of the comparison table, measures them and prints the results.</summary>
internal static class Comparison
{
    private const int Callers = 1000;
    private const int HttpCallers = 64;
    private const int BatchCallers = 8;
    private const int Batch = 100;

    private static readonly Dictionary<string, Func<string, string, Task<IPeer>>> Peers = new()
    {
        ["raftqueue"] = RaftQueuePeer.OpenAsync,
        ["rabbitmq"] = RabbitMqPeer.OpenAsync,
        ["redis"] = RedisPeer.OpenAsync,
        ["postgresql"] = PostgreSqlPeer.OpenAsync,
        ["beanstalkd"] = BeanstalkdPeer.OpenAsync,
        ["nats"] = NatsPeer.OpenAsync,
        ["nats_sync"] = NatsPeer.OpenAsync,
        ["dotnext"] = RaftQueuePeer.OpenAsync,
    };

    private static readonly Row[] Rows =
    [
        new("enqueue, lease, ack: one job per call, 1,000 concurrent calls", CycleAsync),
        new("enqueue: one job per call, 1,000 concurrent calls", (peer, duration) =>
            CallRate.MeasureAsync(Callers, duration, async () =>
            {
                await peer.EnqueueAsync();
                return 1;
            })
        ),
        new("enqueue over plain HTTP: one request per job, 64 concurrent calls", (peer, duration) =>
            CallRate.MeasureAsync(HttpCallers, duration, async () =>
            {
                await peer.EnqueueOverHttpAsync();
                return 1;
            })
        ),
        new("enqueue in batches of 100", (peer, duration) => CallRate.MeasureAsync(BatchCallers, duration, async () =>
            {
                await peer.EnqueueBatchAsync(Batch);
                return Batch;
            })),
        new("enqueue, lease, ack in batches of 100", (peer, duration) => CallRate.MeasureAsync(BatchCallers, duration, async () =>
            {
                await peer.EnqueueBatchAsync(Batch);
                return (await peer.FinishAsync(Batch)).Count;
            })),
        new("one enqueue at a time, median", MedianAsync, IsTime: true),
    ];

    /// <summary>Measures RaftQueue and a competitor alternately, and appends one line per row to a file.</summary>
    /// <param name="peer">A key of <see cref="Peers"/>.</param>
    /// <param name="address">The competitor's address, in its own format.</param>
    /// <param name="name">The competitor's name in the table.</param>
    /// <param name="servers">The addresses of the RaftQueue nodes.</param>
    /// <param name="rounds">The number of measured rounds per row, after the warm-up.</param>
    /// <param name="duration">The duration of a round.</param>
    /// <param name="results">The path of the results file.</param>
    public static async Task MeasureAsync(
        string peer,
        string address,
        string name,
        string servers,
        int rounds,
        TimeSpan duration,
        string results
    )
    {
        for (int row = 0; row < Rows.Length; row++)
        {
            await using IPeer ours = await Peers["raftqueue"](servers, $"row{row}");
            await using IPeer theirs = await Peers[peer](address, $"row{row}");
            // The first benchmark (table row) exercises almost all of the code that the others use, so they need less JIT
            // warm-up.
            int warmUpRounds = row == 0 ? CallRate.WarmUpRounds : 3;
            (double one, double other) = await CallRate.CompareAsync(
                warmUpRounds,
                rounds,
                () => Rows[row].MeasureAsync(ours, duration),
                () => Rows[row].MeasureAsync(theirs, duration)
            );
            Console.WriteLine($"        {Rows[row].Name}: RaftQueue {Rows[row].Text(one)}, {name} {Rows[row].Text(other)}");
            File.AppendAllLines(results, [$"{name}\t{row}\t{one:R}\t{other:R}"]);
        }
    }

    /// <summary>Prints the results file written by <see cref="MeasureAsync"/> as a Markdown table.</summary>
    public static void Print(string results)
    {
        List<Result> all =
        [
            .. File.ReadLines(results)
                .Select(line => line.Split('\t'))
                .Select(parts => new Result(parts[0], Rows[int.Parse(parts[1])], double.Parse(parts[2]), double.Parse(parts[3]))),
        ];
        List<string> names = [.. all.Select(result => result.Peer).Distinct()];
        Console.WriteLine();
        Console.WriteLine($"| | RaftQueue, three nodes | {string.Join(" | ", names)} |");
        Console.WriteLine($"| --- | --- |{string.Concat(names.Select(_ => " --- |"))}");
        foreach (IGrouping<Row, Result> row in all.GroupBy(result => result.Row))
        {
            string ours = row.Key.Text(CallRate.Median(row.Select(result => result.Ours)));
            IEnumerable<string> theirs = names
                .Select(name => row.SingleOrDefault(result => result.Peer == name))
                .Select(result => result is null ? "" : $"{row.Key.Text(result.Theirs)} ({Rounded(result.TimesAsFast, 2):0.##})");
            Console.WriteLine($"| {row.Key.Name} | {ours} | {string.Join(" | ", theirs)} |");
        }

        Console.WriteLine();
        Console.WriteLine(
            "In parentheses: RaftQueue's speed relative to the competitor in the same rounds. "
                + "The RaftQueue column is the median across all comparisons."
        );
        Console.WriteLine(
            "Three nodes acknowledge a job once a majority has it on disk, unless their column says otherwise. "
                + "A single node has no replicas."
        );
        foreach (IGrouping<string, Result> peer in all.Where(result => result.TimesAsFast < 1).GroupBy(result => result.Peer))
        {
            Console.WriteLine(
                $"{peer.Key}: faster than RaftQueue at {string.Join("; ", peer.Select(result => $"\"{result.Row.Name}\""))}."
            );
        }
    }

    /// <summary>
    /// Measures the full cycle. Each call enqueues a job and returns once a worker has finished it and acked it to the server.
    /// </summary>
    private static async Task<double> CycleAsync(IPeer peer, TimeSpan duration)
    {
        using var stop = new CancellationTokenSource();
        var finished = new ConcurrentDictionary<string, TaskCompletionSource>();
        TaskCompletionSource Completion(string id) =>
            finished.GetOrAdd(id, _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        Task working = peer.WorkAsync(id => Completion(id).TrySetResult(), stop.Token);
        Task<double> measuring = CallRate.MeasureAsync(Callers, duration, async () =>
        {
            string id = await peer.EnqueueAsync();
            // The worker may have finished the job before the enqueue returned, so whichever side comes first creates the job's
            // TaskCompletionSource.
            await Completion(id).Task;
            finished.TryRemove(id, out _);
            return 1;
        });
        // The workers end early only if they fail, so rethrow their exception.
        if (await Task.WhenAny(measuring, working) == working)
            await working;
        await stop.CancelAsync();
        await working;
        return await measuring;
    }

    private static async Task<double> MedianAsync(IPeer peer, TimeSpan duration)
    {
        var times = new List<double>();
        await CallRate.MeasureAsync(1, duration, async () =>
        {
            long start = Stopwatch.GetTimestamp();
            await peer.EnqueueAsync();
            times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            return 1;
        });
        return CallRate.Median(times);
    }

    private static double Rounded(double figure, int digits)
    {
        double unit = Math.Pow(10, Math.Floor(Math.Log10(figure)) + 1 - digits);
        return Math.Round(figure / unit) * unit;
    }

    /// <summary>A row of the comparison table.</summary>
    /// <param name="MeasureAsync">Measures one system and returns jobs per second, or a latency in milliseconds.</param>
    /// <param name="IsTime">Whether the result is in milliseconds.</param>
    private sealed record Row(string Name, Func<IPeer, TimeSpan, Task<double>> MeasureAsync, bool IsTime = false)
    {
        public string Text(double figure) => IsTime ? $"{figure:0.00} ms" : $"{Rounded(figure, 3):N0} /s";
    }

    private sealed record Result(string Peer, Row Row, double Ours, double Theirs)
    {
        public double TimesAsFast => Row.IsTime ? Theirs / Ours : Ours / Theirs;
    }
}
