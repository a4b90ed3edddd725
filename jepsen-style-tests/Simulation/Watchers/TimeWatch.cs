using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks that cluster time, which leaders stamp on log entries, stays within the bounds that the nodes' clocks allow (property
/// P5). Each timestamp is compared with the clocks of the node that created it. The first timestamp of a term is compared with
/// the wall clocks of all voters.
/// </summary>
/// <remarks>
/// A new leader starts from the median of the clock samples that it has received. Its votes carry fresh samples from a majority,
/// so the median is no earlier than the slowest clock minus the votes' transit time. A sample can be late but never early, so the
/// median is no later than that of the fastest clocks.
/// </remarks>
internal sealed class TimeWatch(SimulatedCluster cluster)
{
    /// <summary>
    /// The maximum age, by the leader's own clock, of a reading of another node's clock that the leader still uses (see
    /// LeaderClock), plus a short wait for other readings.
    /// </summary>
    private const long SampleMs = 10_000 + 500;

    /// <summary>
    /// The maximum time between sending a vote and counting it, including the wait for messages queued ahead of it. It bounds the
    /// age of the clock sample that a vote carries.
    /// </summary>
    private const long RoundMs = 1_500;

    /// <summary>
    /// The maximum time that a heartbeat response, and the clock sample in it, waits behind other data on its connection.
    /// </summary>
    private const long SendingMs = 300;

    private const long RoundingMs = 2;

    /// <summary>The interval at which a leader's time is checked.</summary>
    private const long CheckIntervalMicroseconds = 500_000;

    private readonly TimeChecker _checker = new();
    private readonly Dictionary<ShardId, long> _checkedAt = [];
    private readonly Dictionary<NodeId, ClockHistory> _history = cluster.Nodes.ToDictionary(
        node => node.Id,
        _ => new ClockHistory()
    );

    /// <summary>The maximum delay of a message or its duplicate.</summary>
    public long LateMs { get; set; }

    /// <summary>
    /// The maximum error, in milliseconds, that clock drift can add while a leader uses a sample of another node's clock.
    /// </summary>
    public long DriftMs { get; set; }

    private long NowMs => cluster.Clock.WallUnixMs;

    /// <summary>
    /// Records changes to each node's wall clock offset and pause state since the last step. Call it before any other check of a
    /// step.
    /// </summary>
    public void RecordClocks()
    {
        foreach (SimulatedNode node in cluster.Nodes)
        {
            ClockHistory history = _history[node.Id];
            if (history.WallOffsets.Count == 0 || history.WallOffsets[^1].OffsetMs != node.Clock.WallOffsetMs)
                history.WallOffsets.Add((NowMs, node.Clock.WallOffsetMs));
            if (node.IsPaused && history.PausedSinceMs is null)
                (history.PausedSinceMs, history.PausedBeforeMs) = (
                    NowMs,
                    NowMs - history.PausedAtMs <= SampleMs ? history.PausedForMs : 0
                );
            // Extend the pause up to the first simulation step after it. While all nodes are paused there may be no steps, so the
            // pause would otherwise be measured too short.
            if (history.PausedSinceMs is { } since)
                (history.PausedForMs, history.PausedAtMs) = (history.PausedBeforeMs + NowMs - since, NowMs);
            if (!node.IsPaused)
                history.PausedSinceMs = null;
        }
    }

    /// <summary>Checks the timestamp of an entry that a leader appended in its own term during this simulation step.</summary>
    public void CheckStamp(SimulatedNode node, ShardReplica replica, LogEntry entry, LogEntry? before)
    {
        long own = node.Clock.MonotonicMicroseconds;
        long stamp = entry.Header.TimestampMs;
        bool isFirst = entry.Index.Value == 1 || (before is not null && before.Term != entry.Term);
        if (isFirst)
        {
            (long min, long max) = Median(node, replica.Raft.Membership!.Voters);
            _checker.OnTermStart(
                replica.Shard,
                entry.Term.Value,
                node.Id,
                stamp,
                own,
                before?.Header.TimestampMs ?? 0,
                NowMs + min - RoundingMs,
                NowMs + max + RoundingMs
            );
        }
        else
        {
            bool isCorrected = entry.Membership is null;
            _checker.OnTimestamp(replica.Shard, entry.Term.Value, node.Id, stamp, own, isCorrected, () =>
                MaxAgreedMs(node, replica)
            );
            if (isCorrected)
                RequireAwake(node, replica.Raft.Membership!.Voters, stamp);
        }
    }

    /// <summary>
    /// Checks that a leader whose machine was recently suspended does not stamp entries with an outdated time. The leader must
    /// first learn the time from a majority, so the timestamp may lag the slowest clock only by the message transit time plus the
    /// small error that a leader corrects gradually.
    /// </summary>
    private void RequireAwake(SimulatedNode node, IReadOnlyList<MemberInfo> voters, long stampMs)
    {
        long awakeMs = (cluster.Clock.MonotonicMicroseconds - node.AwakeSinceMicroseconds) / 1_000;
        if (node.AwakeSinceMicroseconds == 0 || awakeMs > SampleMs || voters.Any(voter => IsHeld(voter.Id, node.Id)))
            return;
        // A node detects that its machine was suspended because its wall clock jumped ahead of its monotonic clock. Skip the
        // check if the wall clock was changed in the meantime, because setting it back hides the jump.
        if (
            WallOffsets(node.Id, (cluster.Clock.MonotonicMicroseconds - node.AsleepSinceMicroseconds) / 1_000)
                .Distinct()
                .Skip(1)
                .Any()
        )
            return;
        long min = voters.Min(voter => WallOffsets(voter.Id, awakeMs).Min()) - RoundMs - LateMs - DriftMs - TimeChecker.StepMs;
        Require.That(
            stampMs >= NowMs + min,
            $"P5: node {node.Id} woke up {awakeMs} ms ago and issued timestamp {stampMs}, which is {NowMs - stampMs} ms behind"
        );
    }

    private bool IsHeld(NodeId from, NodeId to) =>
        cluster.Network.Path(from, to).CloggedUntil > cluster.Clock.MonotonicMicroseconds - (SampleMs * 1_000);

    /// <summary>
    /// Returns the upper bound for the leader's cluster time, in Unix milliseconds: the latest time that a majority of the
    /// voters' clocks may have reached, according to any samples that the leader may hold.
    /// </summary>
    private long MaxAgreedMs(SimulatedNode leader, ShardReplica replica)
    {
        MembershipRecord members = replica.Raft.Membership!;
        long max = MaxAgreed(leader, members.Voters);
        // During a membership change, also allow for the old voters, because the leader may have corrected its time from their
        // clocks just before the change.
        if (members.Outgoing.Count > 0)
            max = Math.Max(max, MaxAgreed(leader, members.Outgoing));
        return NowMs + max + RoundingMs;
    }

    /// <summary>
    /// Returns how far ahead of the correct time, in milliseconds, a majority of these voters' clocks may appear to the leader.
    /// It considers every reading of their clocks that the leader may still be using.
    /// </summary>
    private long MaxAgreed(SimulatedNode leader, IReadOnlyList<MemberInfo> voters)
    {
        long behind = RoundMs + LateMs;
        return Agreed(
            [
                leader.Clock.WallOffsetMs,
                .. voters
                    .Where(voter => voter.Id != leader.Id)
                    .Select(voter => WallOffsets(voter.Id, SampleMs + behind).Max() + DriftMs),
            ],
            voters.Count
        );
    }

    /// <summary>Returns the highest clock offset that a majority of the voters have reached or exceeded.</summary>
    private static long Agreed(IEnumerable<long> offsets, int voters) => offsets.OrderDescending().ElementAt(voters / 2);

    /// <summary>
    /// Checks that any forward step of a leader's cluster time is justified by a majority of clocks. Periodically also checks
    /// that cluster time converges on the clocks that the leader sampled recently.
    /// </summary>
    public void CheckLeader(SimulatedNode node, ShardReplica replica)
    {
        _checker.OnClusterTime(
            replica.Shard,
            replica.Raft.Term.Value,
            node.Id,
            replica.Clock.NowMs,
            node.Clock.MonotonicMicroseconds,
            () => MaxAgreedMs(node, replica)
        );
        long now = cluster.Clock.MonotonicMicroseconds;
        if (now - _checkedAt.GetValueOrDefault(replica.Shard) < CheckIntervalMicroseconds)
            return;
        _checkedAt[replica.Shard] = now;
        IReadOnlyList<MemberInfo> voters = replica.Raft.Membership!.Voters;
        List<MemberInfo> heard = [.. voters.Where(voter => voter.Id != node.Id && replica.Clock.HasRecentSample(voter.Id))];
        if (!replica.Raft.LeaderReady || (heard.Count + 1) * 2 <= voters.Count)
        {
            _checker.ResetConvergence(replica.Shard);
            return;
        }

        List<(long Min, long Max)> offsets = [.. heard.Select(voter => SampleRange(node, voter.Id))];
        // Consider all recent offsets of the leader's own wall clock, because the clock may have jumped and returned between two
        // checks, and the leader may have followed it.
        List<long> own = WallOffsets(node.Id, CheckIntervalMicroseconds * 2 / 1_000);
        long min = LowerMedian(own.Min(), offsets.Select(offset => offset.Min));
        long max = LowerMedian(own.Max(), offsets.Select(offset => offset.Max));
        _checker.CheckConvergence(
            replica.Shard,
            replica.Raft.Term.Value,
            node.Id,
            replica.Clock.NowMs,
            node.Clock.MonotonicMicroseconds,
            NowMs + min,
            NowMs + max,
            NowMs + Agreed([own.Min(), .. offsets.Select(offset => offset.Min)], voters.Count)
        );
    }

    /// <summary>
    /// Returns the minimum and maximum error, in ms, of the leader's reading of another node's wall clock, relative to the
    /// correct time. A reading that was held up in transit may be arbitrarily far behind.
    /// </summary>
    private (long Min, long Max) SampleRange(SimulatedNode leader, NodeId other)
    {
        ClockHistory history = _history[leader.Id];
        bool wasPaused = NowMs - history.PausedAtMs <= SampleMs;
        bool wasHeld = IsHeld(other, leader.Id);
        long behind = SendingMs + LateMs + DriftMs + (wasPaused ? history.PausedForMs : 0);
        List<long> walls = WallOffsets(other, wasHeld ? long.MaxValue / 2 : SampleMs + behind);
        return (wasHeld ? long.MinValue / 2 : walls.Min() - behind, walls.Max() + DriftMs);
    }

    /// <summary>Returns all offsets that a node's wall clock had during the given number of most recent milliseconds.</summary>
    private List<long> WallOffsets(NodeId node, long lastMs)
    {
        List<(long FromMs, long OffsetMs)> walls = _history[node].WallOffsets;
        return
        [
            .. walls.Skip(Math.Max(0, walls.FindLastIndex(each => each.FromMs <= NowMs - lastMs))).Select(each => each.OffsetMs),
        ];
    }

    /// <summary>
    /// Returns the range, as offsets from the correct time, in which a new leader's initial cluster time must lie. That time is
    /// the lower median of its own clock and its samples of the other voters' clocks.
    /// </summary>
    private (long Min, long Max) Median(SimulatedNode leader, IReadOnlyList<MemberInfo> voters)
    {
        long own = leader.Clock.WallOffsetMs;
        ClockHistory history = _history[leader.Id];
        // If the leader was paused just now, the clock readings that it received may be older by the length of the pause, because
        // the messages waited in its sockets.
        long waited = NowMs - history.PausedAtMs <= RoundMs ? history.PausedForMs : 0;
        long behind = RoundMs + LateMs + waited + DriftMs;
        long min = own;
        List<long> fast = [];
        foreach (MemberInfo voter in voters)
        {
            if (voter.Id == leader.Id)
                continue;
            List<long> walls = WallOffsets(voter.Id, SampleMs + behind);
            min = Math.Min(min, walls.Min() - behind);
            fast.Add(walls.Max() + DriftMs);
        }

        fast.Sort();
        int needed = (voters.Count / 2) + (voters.Any(voter => voter.Id == leader.Id) ? 0 : 1);
        long max = long.MinValue;
        for (int heard = needed; heard <= fast.Count; heard++)
            max = Math.Max(max, LowerMedian(own, fast.TakeLast(heard)));
        return (min, max);
    }

    private static long LowerMedian(long own, IEnumerable<long> others)
    {
        List<long> all = [own, .. others];
        all.Sort();
        return all[(all.Count - 1) / 2];
    }

    /// <summary>The clock and pause history of one node.</summary>
    private sealed class ClockHistory
    {
        /// <summary>Each offset of the wall clock, with the time at which it took effect.</summary>
        public List<(long FromMs, long OffsetMs)> WallOffsets { get; } = [];

        /// <summary>When the current pause began; null if the node is not paused.</summary>
        public long? PausedSinceMs { get; set; }

        /// <summary>
        /// The length of the node's last pause, plus that of any earlier pauses that ended shortly before it began.
        /// </summary>
        public long PausedForMs { get; set; }

        /// <summary>
        /// The part of <see cref="PausedForMs"/>, the combined length of a series of closely spaced pauses of the node, that
        /// precedes the latest pause.
        /// </summary>
        public long PausedBeforeMs { get; set; }

        /// <summary>When the node was last seen paused.</summary>
        public long PausedAtMs { get; set; } = long.MinValue / 2;
    }
}
