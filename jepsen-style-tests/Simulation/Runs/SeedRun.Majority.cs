using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// The phase of a simulated run that removes the faults from only a majority of the nodes, and checks that the cluster makes
/// progress while the other nodes stay broken.
/// </summary>
internal sealed partial class SeedRun
{
    private const long CalmMs = 3_000;
    private const long HourMs = 3_600_000;

    // how long to wait for a full shard to free space; shorter than the time allowed for recovery
    private const long FullMicroseconds = 7_000_000;
    private const int MaxCallAttempts = 200; // attempts per call while the node is overloaded

    // How long to wait for a call's outcome: the request's deadline, plus the time that a lease request may wait for jobs.
    private const long CallTimeoutMs = 14_000;
    private const long MaxLostMicroseconds = 900_000_000;

    /// <summary>How long clients keep making calls during this phase. Most requirements are met much sooner.</summary>
    private const long MajorityMs = 10_000;

    /// <summary>
    /// The number of elections per shard allowed while leaders are expected to be stable. It is not 0, because leadership is
    /// still being balanced across nodes.
    /// </summary>
    private const long CalmTerms = 4;

    /// <summary>
    /// The time that the current progress check spent on calls that got no outcome on a lossy network. It does not count against
    /// the check's time limit.
    /// </summary>
    private long _lostMicroseconds;

    /// <summary>
    /// The duration of the longest call in the current progress check, other than those lost by the network. It does not count
    /// against the time limit, because one call may go to a leader that has just failed and wait for its deadline.
    /// </summary>
    private long _longestMicroseconds;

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
    private string Skip(Exemption exemption, string reason)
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

    /// <summary>
    /// Requires that a job of the queue is enqueued, leased and finished within the recovery time limit. If the shard is full and
    /// rejects the enqueue, an existing job must be leased and finished instead. A queue that would exceed the queue limit is
    /// skipped.
    /// </summary>
    /// <returns>Whether progress was shown, and a description of the outcome for the coverage counters.</returns>
    private (bool IsShown, string What) RequireProgress(string queue, Func<SimulatedNode> next, long since)
    {
        bool isLossy = _cluster.Network.Conditions.LossPercent > 0;
        long boundMs = isLossy ? LossyRecoveryMs : RecoveryMs;
        _lostMicroseconds = _longestMicroseconds = 0;
        bool isEmpty = false;
        while (true)
        {
            // Skip the progress check: the shard is full of finished jobs that are retained for longer than the check lasts, so
            // it can accept no new job. The cluster is still live, because it committed the rejected enqueue and the empty lease
            // request.
            if (isEmpty && Now - since >= FullMicroseconds)
                return (false, Skip(Exemption.NoCapacityForNewWork, "the state is full and no job is left to finish"));
            long took = Now - since - _longestMicroseconds - Math.Min(_lostMicroseconds, MaxLostMicroseconds);
            Require.That(
                took < boundMs * 1000,
                $"P11: queue {queue} makes progress through the healed nodes within {boundMs} ms"
            );
            // Advance simulated time explicitly, because an overloaded node rejects calls immediately, so the calls themselves
            // take no time.
            _cluster.RunFor(20);
            SimulatedNode node = next();
            for (int others = 1; others < _cluster.Nodes.Count && !IsMember(node, _end.ShardOf(queue)); others++)
                node = next();
            _cluster.RunUntil(
                () => node.IsRunning || (node = next()).IsRunning,
                "a node of the healed majority is running",
                RecoveryMs
            );
            Node asked = node.Node!;
            if (!TryCall(asked, () => _end.Enqueue(node, queue), out Operation enqueue))
                continue;
            if (enqueue is { End: OperationEnd.Applied, Code: ResultCode.TooManyQueues })
                return (false, Skip(Exemption.NoCapacityForNewWork, "too many queues"));
            if (enqueue.End == OperationEnd.Applied && enqueue.Code.IsQuotaExceeded())
                return (false, Skip(Exemption.NoCapacityForNewWork, "a quota is exceeded"));
            bool isFull = SeedEnd.IsFull(enqueue);
            if (!enqueue.IsOk && !isFull)
                continue;
            if (
                !TryCall(
                    asked,
                    () =>
                        _end.Lease(
                            node,
                            isFull ? QueuesOfSameShard(queue) : [queue],
                            maxJobs: 1,
                            pullAheadMs: isFull ? HourMs : 0
                        ),
                    out Operation lease
                )
            )
                continue;
            isEmpty = isFull && lease is { End: OperationEnd.Applied, Code: ResultCode.Empty };
            if (lease.Grants.Count == 0)
                continue;
            if (
                !TryCall(asked, () => _end.Ack(node, lease.Grants[0].Queue, lease.Grants[0]), out Operation ack)
                || !ack.TokenAccepted
            )
                continue;
            Times.Met(
                $"a job{(_clientsContinue ? " through a majority" : "")}{(isLossy ? " with loss" : "")}",
                (Now - since - _longestMicroseconds - _lostMicroseconds) / 1000
            );
            return (true, isFull ? "leased and finished with a full state" : "enqueued, leased and finished");
        }
    }

    /// <summary>
    /// Returns whether the node is a voter of the shard in the newest membership on any running node. A removed node cannot be
    /// expected to serve calls, because it learns neither the leader nor the outcome of forwarded requests.
    /// </summary>
    private bool IsMember(SimulatedNode node, ShardId shard)
    {
        Consensus.RaftNode? newest = _cluster
            .Nodes.Select(each => each.Node?.Parts.Replica.Shards[shard.Value].Raft)
            .Where(raft => raft?.Membership is not null)
            .MaxBy(raft => raft!.MembershipIndex);
        return newest is null || newest.Membership!.IsVoter(node.Id);
    }

    /// <summary>Returns the queue followed by the other queues of its shard.</summary>
    private List<string> QueuesOfSameShard(string queue) =>
        [
            queue,
            .. Enumerable
                .Range(0, Workload.Queues)
                .Select(number => $"q{number}")
                .Where(other => other != queue && _end.ShardOf(other) == _end.ShardOf(queue)),
        ];

    /// <summary>
    /// Makes a call, retrying while the node is overloaded. Returns false if the node went down before it responded. Each call is
    /// retried on its own, because restarting the whole enqueue, lease and ack sequence might never succeed against busy clients.
    /// </summary>
    private bool TryCall(Node node, Func<(Operation Operation, byte[] Body)> next, out Operation operation)
    {
        for (int asked = 1; ; asked++)
        {
            (operation, byte[] body) = next();
            if (!Call(operation, node, body))
                return false;
            if (operation.Rejection != nameof(NotAppliedReason.Overloaded) || asked == MaxCallAttempts)
                return true;
            _cluster.RunFor(3);
        }
    }

    /// <summary>Makes one call. Returns false if the node went down before it responded.</summary>
    private bool Call(Operation operation, Node node, byte[] body)
    {
        long begin = Now;
        Task<CommandOutcome> asked = SeedEnd.Send(History, operation, node, body);
        _cluster.RunUntil(
            () => asked.IsCompleted || _cluster.Nodes.TrueForAll(each => each.Node != node),
            $"{operation.Kind} gets a response",
            CallTimeoutMs
        );
        Times.Met($"{operation.Kind} gets a response", (Now - begin) / 1000);
        if (asked.IsCompleted)
            ClientResponses.Record(operation, asked.GetAwaiter().GetResult());
        else
            operation.End = OperationEnd.Info;
        History.Returned(operation);
        // On a lossy network, several calls in a row can be lost by chance.
        if (operation.End == OperationEnd.Info && _cluster.Network.Conditions.LossPercent > 0)
            _lostMicroseconds += Now - begin;
        else
            _longestMicroseconds = Math.Max(_longestMicroseconds, Now - begin);
        return asked.IsCompleted;
    }
}
