using System.Globalization;
using System.Reflection;
using DotNext.Net.Cluster.Consensus.Raft;
using RaftQueue.Harness;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>Runs every trial on RaftQueue and on DotNext in sequence and prints the results side by side.</summary>
/// <param name="program">The path of the raftqueue executable.</param>
/// <param name="directory">The directory for the data and logs of all nodes.</param>
/// <param name="port">The first of 200 consecutive ports.</param>
/// <param name="rounds">The number of rounds per fault.</param>
/// <param name="unmodified">
/// Whether to run DotNext without <see cref="Node.FlushedLog"/>, which makes followers flush entries before acknowledging them.
/// </param>
internal sealed class DotNextComparison(string program, string directory, int port, int rounds, bool unmodified)
{
    private const int PortsPerCluster = 100;
    private const int SpeedRounds = 3;
    private const int TwoCopiesTrials = 2;

    private readonly Contestant[] _both =
    [
        Contestant.OnRaftQueue(program),
        Contestant.OnDotNext($"DotNext {DotNextVersion}{(unmodified ? " unmodified" : "")}", unmodified),
    ];

    private readonly Verdict _verdict = new();
    private readonly List<string[]> _rows = [];
    private readonly List<string> _findings = [];

    public static string DotNextVersion =>
        typeof(RaftCluster).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()!.InformationalVersion.Split('+')[
            0
        ];

    /// <summary>Runs the comparison and returns the exit code.</summary>
    /// <param name="only">"five-nodes" or "snapshots" to run only that scenario, or "all".</param>
    public int Run(string only)
    {
        AddRow("", [.. _both.Select(one => one.Name)]);
        if (only is "all" or "five-nodes")
            CompareTwoCopies(only == "all" ? TwoCopiesTrials : rounds);
        if (only is "all" or "snapshots")
        {
            TrySnapshot(sizeMiB: 1, timeoutSeconds: 1, mustArrive: true);
            TrySnapshot(sizeMiB: 1024, timeoutSeconds: 1, mustArrive: false);
            TrySnapshot(sizeMiB: 1024, timeoutSeconds: 20, mustArrive: true);
        }

        if (only is "all")
        {
            Compare(Fault.AllKilled, "all nodes killed at once");
            Compare(Fault.LeaderKilled, "leader killed");
            Compare(Fault.LeaderFrozen, "leader frozen");
            CompareSpeeds();
        }

        int width = _rows.Max(row => row[0].Length);
        int next = _rows.Max(row => row[1].Length);
        Console.WriteLine();
        foreach (string[] row in _rows)
            Console.WriteLine($"{row[0].PadRight(width)}  {row[1].PadRight(next)}  {row[2]}".TrimEnd());
        Console.WriteLine();
        foreach (string finding in _findings)
            Console.WriteLine(finding);
        Console.WriteLine($"{_verdict.Passed} passed, {_verdict.Failed} failed");
        return _verdict.Failed == 0 && _verdict.Passed > 0 ? 0 : 1;
    }

    private void CompareTwoCopies(int trials)
    {
        var texts = new List<string>();
        foreach (Contestant one in _both)
        {
            (int confirmed, int lost, int failed) = RunTwoCopiesTrials(one, trials);
            texts.Add($"{lost} of {confirmed}");
            if (one == _both[0])
                _verdict.Check($"five nodes: {one.Name} lost a confirmed write, or did not recover", lost == 0 && failed == 0);
            else
                _verdict.Check($"five nodes: {one.Name} was not tested", confirmed > 0);
        }

        AddRow("five nodes, two lost: confirmed writes lost", texts);
    }

    /// <summary>
    /// Runs the <see cref="TwoCopies"/> trial, in which a five-node cluster loses two nodes, and counts the confirmed and lost
    /// writes. A write can be lost only during a short window, which a trial may miss.
    /// </summary>
    private (int Confirmed, int Lost, int Failed) RunTwoCopiesTrials(Contestant one, int trials)
    {
        (int confirmed, int lost, int failed) = (0, 0, 0);
        for (int trial = 1; trial <= trials; trial++)
        {
            string name = $"{one.Name}, five nodes, trial {trial}";
            Console.Error.WriteLine(name);
            try
            {
                (bool isConfirmed, bool isLost, bool reachedThirdNode) = new TwoCopies(one, Plan(name)).Run();
                if (isConfirmed)
                    confirmed++;
                if (!isLost)
                    continue;
                lost++;
                _findings.Add($"{name}: the lost write had reached {(reachedThirdNode ? 3 : 2)} nodes");
            }
            catch (IOException exception)
            {
                failed++;
                _findings.Add($"{name}: {exception.Message}");
            }
        }

        return (confirmed, lost, failed);
    }

    /// <summary>Runs <see cref="LargeSnapshot"/> on DotNext.</summary>
    /// <param name="mustArrive">Whether the trial is a control, which proves nothing unless the node catches up.</param>
    private void TrySnapshot(int sizeMiB, int timeoutSeconds, bool mustArrive)
    {
        string name = $"snapshot of {sizeMiB} MiB, request timeout of {timeoutSeconds} s";
        Console.Error.WriteLine($"{name}: {_both[1].Name}");
        var trial = new LargeSnapshot(
            _both[1],
            Plan(name) with
            {
                SnapshotPaddingMiB = sizeMiB,
                RequestTimeoutMs = 1_000 * timeoutSeconds,
            }
        );
        try
        {
            (TimeSpan? catchUp, TimeSpan? failover) = trial.Run();
            AddRow($"{name}: node caught up", ["-", Text(catchUp)]);
            if (catchUp is not null)
                AddRow("  then leader frozen: next confirmed write", ["-", Text(failover)]);
            if (mustArrive)
                _verdict.Check($"{name}: the failover was not tested", catchUp is not null);
        }
        catch (IOException exception)
        {
            _verdict.Check($"{name}: {exception.Message}", false);
        }
    }

    private void Compare(Fault fault, string name)
    {
        var results = new List<FaultResult>();
        foreach (Contestant one in _both)
        {
            Console.Error.WriteLine($"{name}: {one.Name}");
            FaultResult result = new FaultTrial(one, fault, Plan($"{one.Name} {fault}")).Run(rounds);
            results.Add(result);
            _findings.AddRange(result.Findings.Select(finding => $"{one.Name}, {name}: {finding}"));
        }

        AddRow(
            $"{name}: confirmed jobs lost",
            results.Select(result => $"{(result.Lost is { } lost ? Text(lost) : "?")} of {Text(result.Confirmed)}")
        );
        AddRow(
            "  next confirmed write: median / max",
            results.Select(result =>
                result.Next.Count == 0
                    ? "none"
                    : $"{Text(Figures.Median(result.Next.Select(time => time.TotalMilliseconds)))} / "
                        + $"{Text(result.Next.Max().TotalMilliseconds)} ms of {result.Next.Count}"
            )
        );
        _verdict.Check(
            $"{name}: {_both[0].Name} lost data or returned an incorrect response",
            results[0] is { Lost: 0, Confirmed: > 0, Findings.Count: 0 }
        );
        _verdict.Check($"{name}: {_both[1].Name} was not tested", results[1].Confirmed > 0);
    }

    private void CompareSpeeds()
    {
        Cluster[] clusters =
        [
            .. _both.Select((one, at) => one.NewCluster(Plan($"{one.Name} speed") with { Port = port + (at * PortsPerCluster) })),
        ];
        Console.Error.WriteLine("speeds");
        try
        {
            foreach (Cluster cluster in clusters)
                cluster.Start();
            var speeds = new Speeds(program, clusters);
            IReadOnlyList<Speed> one = speeds.Measure(connections: 1, batch: 1, SpeedRounds);
            AddRow(
                "one writer: p50 / p99",
                one.Select(speed => string.Create(CultureInfo.InvariantCulture, $"{speed.P50Ms:0.0} / {speed.P99Ms:0.0} ms"))
            );
            IReadOnlyList<Speed> many = speeds.Measure(connections: 64, batch: 1, SpeedRounds);
            AddRow("64 writers, one job per request", many.Select(speed => $"{Text(speed.JobsPerSecond)} jobs/s"));
            IReadOnlyList<Speed> batches = speeds.Measure(connections: 64, batch: 100, SpeedRounds);
            AddRow("64 writers, 100 jobs per request", batches.Select(speed => $"{Text(speed.JobsPerSecond)} jobs/s"));
            _verdict.Check("a speed was not measured", one.Concat(many).Concat(batches).All(speed => speed.JobsPerSecond > 0));
        }
        finally
        {
            foreach (Cluster cluster in clusters)
                cluster.Dispose();
        }
    }

    private ClusterPlan Plan(string name) => new(Path.Combine(directory, name), port);

    private void AddRow(string what, IEnumerable<string> texts) => _rows.Add([what, .. texts]);

    private static string Text(TimeSpan? time) =>
        time is { } known ? $"{Text(known.TotalMilliseconds)} ms" : $"not within {Text(Waiting.DefaultTimeout.TotalSeconds)} s";

    private static string Text(double number) => number.ToString("N0", CultureInfo.InvariantCulture);
}
