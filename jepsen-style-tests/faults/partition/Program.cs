using System.Diagnostics;
using System.Net.Sockets;
using RaftQueue.Checkers;
using RaftQueue.Partition;
using RaftQueue.Harness;

// Cuts the network between real nodes, kills and pauses them while clients work, and has the history judged. When something is broken, the same
// is tried with fewer faults, each time on new nodes. Started by run.sh, which makes the network.
Options options;
try
{
    options = Options.Parse(args);
}
catch (FormatException wrong)
{
    Console.Error.WriteLine(wrong.Message);
    return 2;
}

var verdict = new Verdict();
Schedule schedule = options.Schedule ?? Schedule.Draw((ulong)options.Seed, options.Nodes, options.Seconds, options.Faults);
History? history = Try(schedule, verdict);
IReadOnlyList<string> broken = Broken(verdict);
if (history is not null && options.Schedule is null)
{
    // What it was not given a checker cannot have found wrong. Nobody fills the nodes here, so P11 is about the repair alone, and after some minutes
    // there may be no log, which tells the terms, to find open calls in. A schedule by hand may be too short for any of this.
    bool hasLog = history.Operations.Any(call => call.Term > 0);
    foreach ((string what, int count) in Evidence.Of(history).Where(one => one.What[..3] != "P11" && (hasLog || one.What[..3] != "P10")))
        verdict.Check($"there are no {what}", count > 0);
}

if (broken.Count > 0 && options.ShrinkTime > TimeSpan.Zero)
{
    long start = Stopwatch.GetTimestamp();
    Console.WriteLine($"now with fewer than these {schedule.Faults.Count} faults; after {options.ShrinkTime.TotalMinutes} minutes no other run begins");
    schedule = schedule.Shortest(shorter => Stopwatch.GetElapsedTime(start) < options.ShrinkTime && FailsAlike(shorter));
}

if (verdict.Failed > 0) Console.WriteLine($"the same faults again: {options.CommandFor(schedule)}");
Console.WriteLine($"{verdict.Passed} passed, {verdict.Failed} failed");
return verdict.Failed == 0 && verdict.Passed > 0 ? 0 : 1;

// The first word of everything that does not hold, which is the name of a property where it is one.
static IReadOnlyList<string> Broken(Verdict verdict) => [.. verdict.Failures.Select(failure => failure.Split(' ')[0])];

bool FailsAlike(Schedule shorter)
{
    var its = new Verdict();
    Try(shorter, its);
    bool isAlike = Broken(its).Intersect(broken, StringComparer.Ordinal).Any();
    Console.WriteLine($"{(isAlike ? "still broken" : "not broken")} with {shorter.Faults.Count}: {shorter}");
    return isAlike;
}

// Null when it did not come to an end.
History? Try(Schedule faults, Verdict into)
{
    try
    {
        return Run(faults, into);
    }
    catch (Exception exception) when (exception is IOException or SocketException)
    {
        into.Check(exception.Message, false);
        return null;
    }
}

History Run(Schedule faults, Verdict into)
{
    using Cluster cluster = NewCluster.Of(options);
    var network = new Network(cluster);
    network.Cut([]); // what another run left
    cluster.Start();
    cluster.WaitUntilEven();
    Console.WriteLine($"{options.Nodes} nodes are ready; {faults.Faults.Count} faults in about {faults.Faults.Sum(fault => fault.AfterMs) / 1000:0} seconds");
    // For each node a client that stays with it and one that asks them all, now this one and now that.
    IEnumerable<IReadOnlyList<ClusterNode>> clients = cluster.All.SelectMany(node => new[] { cluster.All, [node] });
    using var run = new HistoryRun(cluster, into, options.Directory, "partition", options.Seed, clients);
    IReadOnlyList<MadeFault> made = new FaultMaker(cluster, network, run.Calls).Make(faults);
    (History history, IReadOnlyList<(string Property, string? Finding)> findings) = run.End();
    foreach ((string property, string? finding) in findings) into.Check(finding ?? property, finding is null);
    if (made.Any(fault => fault.Fault.Kind is not (FaultKind.Kill or FaultKind.Pause))) into.Check("cut cables lost no packet", network.Lost > 0);

    // The report is about the last run that failed, else about the only one.
    if (into != verdict && into.Failed == 0) return history;
    var story = new Story(history.Operations, made, Promise.Of(findings), options.CommandFor(faults));
    foreach (string line in story.Summary()) Console.WriteLine(line);
    Report.Write(options.Report, story, options.Nodes);
    Console.WriteLine($"report: {options.Report}");
    return history;
}
