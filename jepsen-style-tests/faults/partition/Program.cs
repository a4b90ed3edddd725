using System.Diagnostics;
using System.Net.Sockets;
using RaftQueue.Checkers;
using RaftQueue.Harness;
using RaftQueue.Nemesis;
using RaftQueue.Partition;

// Partitions, kills and pauses real nodes while clients work, then checks the history. After a failure it retries with fewer
// faults, each time on fresh nodes. Started by run.sh, which sets up the network.
Options options;
try
{
    options = Options.Parse(args);
}
catch (FormatException error)
{
    Console.Error.WriteLine(error.Message);
    return 2;
}

var verdict = new Verdict();
Schedule schedule = options.Schedule ?? options.DrawSchedule();
IReadOnlyList<(string What, int Count)> evidence = Try(schedule, verdict);
IReadOnlyList<string> broken = FailedProperties(verdict);

// A checker passes trivially if the history contains nothing for it to check, so require relevant calls for each property.
// Explicit schedules are exempt because they may be too short.
foreach ((string what, int count) in evidence)
{
    Console.WriteLine($"checked {count, 7:N0}  {what}");
    if (options.Schedule is null)
        verdict.Check($"there are no {what}", count > 0);
}

if (broken.Count > 0 && options.ShrinkTime > TimeSpan.Zero)
{
    long start = Stopwatch.GetTimestamp();
    Console.WriteLine(
        $"shrinking the schedule of {schedule.Faults.Count} faults; "
            + $"no new run starts after {options.ShrinkTime.TotalMinutes} minutes"
    );
    schedule = schedule.Shortest(shorter => Stopwatch.GetElapsedTime(start) < options.ShrinkTime && FailsTheSameWay(shorter));
}

if (verdict.Failed > 0)
    Console.WriteLine($"to replay these faults: {options.CommandFor(schedule)}");
Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

// Returns the first word of each failure message. For a violated guarantee, that word is its id, such as P1.
static IReadOnlyList<string> FailedProperties(Verdict verdict) => [.. verdict.Failures.Select(failure => failure.Split(' ')[0])];

bool FailsTheSameWay(Schedule shorter)
{
    var shorterVerdict = new Verdict();
    Try(shorter, shorterVerdict);
    bool isSameFailure = FailedProperties(shorterVerdict).Intersect(broken, StringComparer.Ordinal).Any();
    Console.WriteLine($"{(isSameFailure ? "still fails" : "does not fail")} with {shorter.Faults.Count}: {shorter}");
    return isSameFailure;
}

// Runs a fault schedule on a new cluster and returns how much was checked, which is nothing if an I/O error aborted the run.
IReadOnlyList<(string What, int Count)> Try(Schedule faults, Verdict into)
{
    try
    {
        return Run(faults, into);
    }
    catch (Exception exception) when (exception is IOException or SocketException)
    {
        into.Check(exception.Message, false);
        return [];
    }
}

IReadOnlyList<(string What, int Count)> Run(Schedule faults, Verdict into)
{
    using Cluster cluster = NewCluster.Of(options);
    var network = new Network(cluster);
    network.Cut([]); // remove rules left by an earlier run
    cluster.Start();
    cluster.WaitUntilCaughtUp();
    Console.WriteLine(
        $"{options.Nodes} nodes are ready; {faults.Faults.Count} faults in about "
            + $"{faults.Faults.Sum(fault => fault.AfterMs) / 1000:0} seconds"
    );
    // For each node, start one client that uses only that node and one that alternates between all nodes.
    IEnumerable<IReadOnlyList<ClusterNode>> clients = cluster.All.SelectMany(node => new[] { cluster.All, [node] });
    // The reference model does not lend permits between shards.
    using LogArchive? archive = options.HasLimit ? null : new LogArchive(cluster);
    archive?.Follow();
    using var run = new HistoryRun(cluster, into, options.Directory, "partition", options.Seed, clients, archive, flowClients: 3);
    using LimitedWorkers? limited = options.HasLimit ? new LimitedWorkers(cluster) : null;
    limited?.Start();
    FaultTimeline timeline = new FaultRunner(cluster)
    {
        CutLinks = network.Cut,
        BeforeHealingSoleFault = new MajorityCheck(run.Calls, into).AwaitService,
    }.Run(faults);
    limited?.Finish(into);
    (History history, IReadOnlyList<(string Property, string? Finding)> findings) = run.End();
    foreach ((string property, string? finding) in findings)
        into.Check(finding ?? property, finding is null);
    if (timeline.Faults.Any(fault => !fault.Fault.HitsProcesses))
        into.Check("the cuts dropped no packets", network.Lost > 0);
    RunSummary summary = HistorySummary.Of(history.Operations, timeline, findings, options.Nodes, options.CommandFor(faults));
    string? outage = summary.Guarantees.Single(guarantee => guarantee.Text == HistorySummary.Availability).Finding;
    into.Check($"P11: {outage}", outage is null);

    // The report covers the last failing run, or the first run if none failed.
    if (into != verdict && into.Failed == 0)
        return [];
    foreach (string line in summary.Lines())
        Console.WriteLine(line);
    Report.Write(options.Report, summary);
    Console.WriteLine($"report: {options.Report}");

    return
    [
        .. Evidence.Of(history, hasLog: archive is not null),
        .. FlowEvidence.Of(run.Flows!, options.Shards),
        .. limited?.Evidence ?? [],
    ];
}
