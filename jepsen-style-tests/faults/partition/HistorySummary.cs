using RaftQueue.Checkers;
using RaftQueue.Harness;
using RaftQueue.Nemesis;

namespace RaftQueue.Partition;

/// <summary>Summarizes a history of calls and the checkers' findings for the report.</summary>
internal static class HistorySummary
{
    public const string Availability = "Work continued while a majority was available";

    /// <summary>Each guarantee's text, with the ids of the checked properties (such as P1) that verify it.</summary>
    private static readonly (string Text, string[] Properties)[] Guarantees =
    [
        ("No confirmed job was lost", ["P1"]),
        ("No job was held by two workers at the same time", ["P2"]),
        ("No finished job was delivered again", ["P3"]),
        ("No job was duplicated, although requests were retried", ["P4", "P9"]),
        ("No job was delivered early", ["P5"]),
        ("No response was stale", ["P6", "P8"]),
        ("The jobs of a group ran one at a time, in order", ["P7"]),
        ("Every job ran after its dependencies, with their results", ["P15"]),
        ("Follow-up jobs were created exactly once", ["P13"]),
        ("Waiting jobs resumed after their children or event, with the results", ["P21", "P22"]),
        ("In the end all machines had the same jobs", ["P10"]),
        ("All work completed after the last fault was healed", ["P11"]),
    ];

    /// <summary>Summarizes a finished run.</summary>
    /// <param name="calls">All calls, with the terms of their entries.</param>
    public static RunSummary Of(
        IReadOnlyList<Operation> calls,
        FaultTimeline timeline,
        IReadOnlyList<(string Property, string? Finding)> findings,
        int nodes,
        string replayCommand
    )
    {
        // Flow calls would distort the times: they include retries, and other shards keep confirming while shard 0 has no leader.
        List<Operation> plain = [.. calls.Where(call => !FlowQueues.Includes(call))];
        List<Operation> writes =
        [
            .. plain
                .Where(call => call.Kind is OperationKind.Enqueue or OperationKind.Ack && call.Type == "ok" && !call.Replayed)
                .OrderBy(call => call.ReturnedNs),
        ];
        double[] confirmations = [Seconds(calls[0].InvokedNs), .. writes.Select(Received)];
        FaultImpact[] impacts =
        [
            .. timeline.Faults.Select(fault => FaultImpact.Of(fault, timeline, confirmations.Zip(confirmations[1..]))),
        ];
        return new RunSummary
        {
            Description =
                "In this test, clients enqueued and processed jobs on all machines while network links were cut and machines "
                + "were stopped deliberately.",
            Nodes = nodes,
            Start = confirmations[0],
            Guarantees =
            [
                .. Guarantees.Select(one => new Guarantee(one.Text, FirstFinding(findings, one.Properties))),
                new Guarantee(Availability, FindOutage(impacts, timeline)),
            ],
            ReplayCommand = replayCommand,
            Jobs = calls.Count(call =>
                call is { Kind: OperationKind.Enqueue, IsOk: true, Replayed: false } && call.Jobs[0].Created
            ),
            Writes = [.. writes.Select(call => (Seconds(call.InvokedNs), Received(call)))],
            Accepted = [.. writes.Where(call => call.Kind == OperationKind.Enqueue).Select(Received)],
            Finished = [.. writes.Where(call => call.Kind == OperationKind.Ack).Select(Received)],
            // The terms come from the log, which --limit does not replay.
            NewLeaders = calls.Any(call => call.Term > 0) ? NewLeaders(plain) : null,
            Faults = impacts,
        };
    }

    private static string? FirstFinding(IReadOnlyList<(string Property, string? Finding)> findings, string[] properties) =>
        findings
            .FirstOrDefault(found => found.Finding is not null && properties.Contains(found.Property, StringComparer.Ordinal))
            .Finding;

    /// <summary>Overlapping network faults are exempt, because together they can leave no majority that is connected.</summary>
    private static string? FindOutage(FaultImpact[] impacts, FaultTimeline timeline)
    {
        bool IsAlone(FaultImpact impact) =>
            !timeline.Faults.Any(other =>
                other != impact.Injected && other.Start < impact.WaitEnd && other.End > impact.WaitStart
            );
        (InjectedFault Fault, double Seconds)[] waits =
        [
            .. impacts
                .Where(impact => !impact.LostMajority && IsAlone(impact))
                .Select(impact => (impact.Injected, timeline.AvailableSeconds(impact.WaitStart, impact.WaitEnd))),
        ];
        return Array.Find(waits, wait => wait.Seconds > Outages.MaxSeconds) is ({ } fault, var seconds)
            ? $"No node confirmed a write for {seconds:0.0} s, although a majority was available: {fault}."
            : Outages.CheckMedian(waits.Where(wait => wait.Fault.HitLeader).Select(wait => wait.Seconds));
    }

    /// <summary>Approximates the time at which each new leader took over by the first response in its term.</summary>
    private static double[] NewLeaders(List<Operation> calls) =>
        [
            .. calls
                .Where(call => call is { Term: > 0, Replayed: false } && call.ReturnedNs != long.MaxValue)
                .GroupBy(call => call.Term)
                .OrderBy(term => term.Key)
                .Skip(1)
                .Select(term => term.Min(Received)),
        ];

    private static double Received(Operation call) => Seconds(call.ReturnedNs);

    private static double Seconds(long ns) => ns / 1e9;
}
