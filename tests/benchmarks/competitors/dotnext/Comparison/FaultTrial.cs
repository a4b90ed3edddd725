using System.Diagnostics;
using RaftQueue.Checkers;
using RaftQueue.Harness;
using RaftQueue.Jobs;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>
/// Injects one kind of fault for several rounds under load. Afterwards it reads every job from every node and runs the
/// simulator's checkers on the history.
/// </summary>
internal sealed class FaultTrial(Contestant contestant, Fault fault, ClusterPlan plan)
{
    private static readonly TimeSpan LeadIn = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Frozen = TimeSpan.FromSeconds(1);

    /// <summary>Limits the duration of a trial, so that a busy machine runs fewer rounds instead of taking longer.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromSeconds(12);

    private readonly List<TimeSpan> _next = [];

    public FaultResult Run(int rounds)
    {
        using Cluster cluster = contestant.NewCluster(plan);
        SharedHistory? calls = null;
        try
        {
            cluster.Start();
            using (var load = new Load(cluster.All))
            {
                calls = load.Calls;
                long start = Stopwatch.GetTimestamp();
                for (int round = 0; round < rounds && Stopwatch.GetElapsedTime(start) < MaxDuration; round++)
                    InjectFault(cluster, load);
            }

            return CheckHistory(cluster, calls);
        }
        catch (IOException exception)
        {
            // A cluster that fails to recover is reported as a finding instead of aborting the comparison.
            return new FaultResult(fault, calls is null ? 0 : Confirmed(calls).Count, Lost: null, _next, [exception.Message]);
        }
    }

    private void InjectFault(Cluster cluster, Load load)
    {
        Waiting.Until(() => load.NextWriteAfter(0) is not null, "no write was confirmed");
        Thread.Sleep(LeadIn);
        ClusterNode leader = Waiting.ForLeader(cluster, cluster.All);
        long from = load.Calls.NowNs();
        switch (fault)
        {
            case Fault.LeaderKilled:
                leader.Send(Signals.Kill);
                leader.WaitForExit();
                AwaitWrite(load, from);
                Cluster.Start(leader, Waiting.DefaultTimeout);
                break;
            case Fault.AllKilled:
                cluster.KillAll();
                from = load.Calls.NowNs();
                foreach (ClusterNode node in cluster.All)
                    node.Start();
                AwaitWrite(load, from);
                break;
            case Fault.LeaderFrozen:
                leader.Send(Signals.Stop);
                AwaitWrite(load, from);
                Thread.Sleep(Frozen);
                leader.Send(Signals.Continue);
                break;
        }
    }

    private void AwaitWrite(Load load, long from)
    {
        Waiting.Until(() => load.NextWriteAfter(from) is not null, "no write was confirmed after the fault");
        _next.Add(load.NextWriteAfter(from)!.Value);
    }

    private FaultResult CheckHistory(Cluster cluster, SharedHistory calls)
    {
        bool same = Waiting.ForSameState(cluster.All);
        IReadOnlySet<JobId> jobs = HistoryVerifier.JobsOf(calls.Calls());
        var found = new IReadOnlyDictionary<JobId, JobSnapshot>[cluster.All.Count];
        Parallel.For(0, found.Length, at =>
        {
            using var caller = new HistoryCaller(client: 100 + at, calls, Waiting.DefaultTimeout);
            found[at] = caller.ReadAll(cluster.All[at], jobs);
        });
        var byNode = cluster.All.Zip(found).ToDictionary(pair => pair.First.Id, pair => pair.Second);
        // The load leaves jobs in the queue, so ignore property P11, which requires that all work is completed.
        List<string> findings =
        [
            .. HistoryVerifier
                .Verify(new History(calls.Calls()), byNode, healedNs: null)
                .Where(one => one is { Finding: not null, Property: not "P11" })
                .Select(one => one.Finding!),
        ];
        if (!same)
            findings.Add("the nodes' states did not converge");
        List<JobId> confirmed = Confirmed(calls);
        return new FaultResult(
            fault,
            confirmed.Count,
            confirmed.Count(job => found.Any(node => !node.ContainsKey(job))),
            _next,
            findings
        );
    }

    private static List<JobId> Confirmed(SharedHistory calls) =>
        [.. new History(calls.Calls()).Ok(OperationKind.Enqueue).Select(call => call.Jobs[0].Job!.Value with { Slot = 0 })];
}
