using RaftQueue.Checkers;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>
/// The phase of a simulated run that removes the faults from only a majority of the nodes, and checks that the cluster makes
/// progress while the other nodes stay broken.
/// </summary>
internal sealed partial class SeedRun
{
    private const long CalmMs = 3_000;

    /// <summary>How long clients keep making calls during this phase. Most requirements are met much sooner.</summary>
    private const long MajorityMs = 10_000;

    /// <summary>
    /// The number of elections per shard allowed while leaders are expected to be stable. It is not 0, because leadership is
    /// still being balanced across nodes.
    /// </summary>
    private const long CalmTerms = 4;

    private ProgressCheck? _progress;

    /// <summary>
    /// Checks that a bare majority makes progress (property P11). Heals just enough nodes with intact disks to form a quorum in
    /// every known membership, and leaves the others broken. Every queue must then enqueue, lease and finish a job in bounded
    /// time through at least one healed node. Not every healed node has to succeed, because it may be unable to reach a leader
    /// outside the majority.
    /// </summary>
    private void RequireMajorityProgress(SplitMix64 random)
    {
        Tally.WantsMajority();
        RunTally.Count(Tally.Majority, TryRequireMajorityProgress(random));
        _clientsContinue = false;
    }

    /// <summary>Lets the regular clients keep making calls while only a majority is healed, and counts those calls.</summary>
    private void RunClientsDuringMajority()
    {
        if (_progress is { IsCrowdedOut: true })
            return;
        int before = History.Operations.Count;
        foreach (SimulatedClient client in _clients)
            client.Act();
        Tally.CallsDuringMajority += History.Operations.Count - before;
    }

    /// <summary>
    /// Checks that a bare majority of the nodes makes progress while the others stay broken. Returns a label for the coverage
    /// counters in <c>RunTally.Majority</c>: either success, or the reason why the check was skipped.
    /// </summary>
    private string TryRequireMajorityProgress(SplitMix64 random)
    {
        // After a bit flip, the nodes need one more node's state hash to decide whose state is correct. That node may be one that
        // stays down, so progress cannot be required.
        if (_cluster.CorruptedStates.Any)
            return Skip(Exemption.StateInDoubt, "a bit flipped in a state");
        _faults.Budget.Observe();
        List<SimulatedNode> nodes =
        [
            .. _cluster.Nodes.OrderByDescending(_faults.Budget.IsIntact).ThenBy(_ => random.NextUInt64()),
        ];
        int majority = (nodes.Count / 2) + 1;
        if (!_faults.Budget.IsIntact(nodes[majority - 1]))
        {
            // No majority ever stored the first entry, so the cluster has not formed yet.
            Require.That(!_faults.Budget.HasBegun, "corruption leaves a majority intact");
            return Skip(Exemption.NoIntactMajority, "no majority ever stored the first entry");
        }

        while (
            majority < nodes.Count
            && _faults.Budget.IsIntact(nodes[majority])
            && !_faults.Budget.FormsQuorum(nodes.Take(majority))
        )
            majority++;
        if (!_faults.Budget.FormsQuorum(nodes.Take(majority)))
            return Skip(Exemption.NoIntactMajority, "the intact nodes are not a majority of every membership");
        History.Fault($"only {string.Join(' ', nodes.Take(majority).Select(node => node.Id))} heal");
        foreach (SimulatedNode other in nodes.Skip(majority))
            Afflict(other, random);
        _faults.Heal(nodes.Take(majority).Select(node => node.Id).ToHashSet());
        long since = Now;
        _clientsContinue = true;
        RequireEventually(_faults.StartHealed, "the healed majority is running");
        for (int queue = 0; queue < Workload.Queues; queue++)
        {
            int turn = queue;
            (bool isShown, string what) = RequireProgress($"q{queue}", () => nodes[turn++ % majority], since);
            RunTally.Count(Tally.Queues, what);
            if (isShown)
                Times.MajorityMs.Add((Now - since) / 1000);
            since = Now;
        }

        RequireStableLeaders([.. nodes.Take(majority)]);
        return Times.MajorityMs.Count > 0 ? RunTally.MajorityMade : "skipped: no queue had capacity";
    }

    /// <summary>Counts an exemption, and returns the label of the skipped check.</summary>
    public string Skip(Exemption exemption, string reason)
    {
        Tally.Exemptions.Count(exemption);
        return $"skipped: {reason}";
    }

    /// <summary>
    /// Checks that leadership is stable among the healed nodes, so that an unhealed, partly connected node cannot depose one
    /// leader after another (property P11).
    /// </summary>
    private void RequireStableLeaders(IReadOnlyList<SimulatedNode> healed)
    {
        long[] before = Terms(healed);
        _cluster.RunFor(CalmMs);
        long[] after = Terms(healed);
        for (int shard = 0; shard < Plan.Shards; shard++)
        {
            Require.That(
                after[shard] - before[shard] <= CalmTerms,
                $"P11: shard {shard} went from term {before[shard]} to {after[shard]} in {CalmMs} ms without a new fault"
            );
        }
    }

    private long[] Terms(IReadOnlyList<SimulatedNode> nodes) =>
        [
            .. Enumerable
                .Range(0, Plan.Shards)
                .Select(shard => nodes.Max(node => node.Node?.Parts.Replica.Shards[shard].Raft.Term.Value ?? 0)),
        ];

    private void Afflict(SimulatedNode node, SplitMix64 random)
    {
        FaultKind[] kinds =
        [
            FaultKind.Die,
            FaultKind.Isolate,
            FaultKind.Deafen,
            FaultKind.Mute,
            FaultKind.Pause,
            FaultKind.HangLog,
            FaultKind.HangApply,
            FaultKind.BreakDisk,
        ];
        int drawn = (int)random.NextBelow(kinds.Length + 1);
        ulong salt = random.NextUInt64();
        if (Plan.Affliction is { } fixedKind)
            _faults.InjectPermanent(fixedKind, node, salt);
        // The random index has one more possible value than there are fault kinds. That value leaves the node without an
        // additional fault.
        else if (drawn < kinds.Length)
            _faults.InjectPermanent(kinds[drawn], node, salt);
    }

    private (bool IsShown, string What) RequireProgress(string queue, Func<SimulatedNode> next, long since)
    {
        _progress = new ProgressCheck(this, _cluster, _end, _clientsContinue ? "a job through a majority" : "a job");
        (bool IsShown, string What) result = _progress.Run(queue, next, since);
        _progress = null;
        return result;
    }
}
