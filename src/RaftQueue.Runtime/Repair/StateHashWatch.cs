using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Detects diverged state by comparing hashes with the other voters once per second: the state hash at the applied index, and the
/// root hashes of checkpoints, which all nodes take at the same log indexes. A node that differs from a majority stops and
/// restarts with a peer's state. While a voter disagrees and no majority is known, the state is "in doubt": the node serves no
/// requests, and a leader steps down. If all voters have reported and there is no majority, they all stop. Runs on the replica
/// loop.
/// </summary>
internal sealed class StateHashWatch(NodeShared node, CheckpointFiles files)
{
    private const long CompareIntervalMicroseconds = 1_000_000;
    private const long ReplayAfterMs = 30_000;

    /// <summary>
    /// The number of times that a node must compare state hashes with its peers after startup before it may serve its state to
    /// them. The first comparison runs at startup, and the second may be too early for peers that have only just connected. By
    /// the third, connected peers have had time to report.
    /// </summary>
    private const int RoundsUntilTrusted = 3;

    private readonly ShardComparison[] _shards = [.. Enumerable.Range(0, node.Options.Shards).Select(_ => new ShardComparison())];
    private long _comparedAt;

    /// <summary>Records a checkpoint that exists at startup. Called before the loop starts.</summary>
    public void AddInitialCheckpoint(ShardId shard, LogIndex index, ulong root) => _shards[shard.Value].Roots.Add(index, root);

    /// <summary>
    /// Records and announces a locally written checkpoint. A checkpoint installed from a peer is not announced, because it is not
    /// independent evidence of the correct state.
    /// </summary>
    public void OnCheckpointWritten(ShardReplica shard, LogIndex index, ulong root)
    {
        CheckpointRoots roots = _shards[shard.Shard.Value].Roots;
        roots.Add(index, root);
        if (shard.Raft.Membership is not { } membership)
            return;
        // Announce the checkpoint's root hash before comparing, so that peers learn it even if this node stops as a result.
        AnnounceRoots(shard.Shard, roots, membership);
        CompareRoots(shard);
    }

    /// <summary>
    /// Discards this node's checkpoint root hashes and the comparison in progress, because a peer's state has replaced the local
    /// one.
    /// </summary>
    public void Installed(ShardId shard)
    {
        ShardComparison comparison = _shards[shard.Value];
        comparison.Roots.ClearOwn();
        comparison.Round = null;
        comparison.HashDisputed = false;
    }

    /// <summary>Returns whether this node and every connected voter have a checkpoint at or after this index.</summary>
    public bool AllHaveCheckpoint(ShardReplica shard, LogIndex index) =>
        _shards[shard.Shard.Value]
            .Roots.HeldByAll(
                (shard.Raft.Membership?.Voters ?? [])
                    .Select(voter => voter.Id)
                    .Where(id => id != node.Self && shard.Loop.Peers.IsConnected(id))
            ) >= index;

    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        if (nowMicroseconds - _comparedAt < CompareIntervalMicroseconds)
            return;
        _comparedAt = nowMicroseconds;
        foreach (ShardReplica shard in loop.Shards)
        {
            if (shard.Raft.Membership is not { } membership)
                continue;
            EndRound(shard, membership.Voters, nowMicroseconds / 1000);
            BeginRound(shard, membership);
        }
    }

    /// <summary>Handles a peer's response to this node's request for its state hash at a log index.</summary>
    public void OnHashResponse(ShardReplica shard, NodeId peer, LogIndex index, ulong hash)
    {
        if (_shards[shard.Shard.Value].Round is not { } round || round.Index != index || !IsVoter(shard, peer))
            return;
        round.Votes.Add(peer, hash);
        StopIfDiverged(shard, Evaluate(shard, round), "state hash", index, round.Hash);
    }

    /// <summary>
    /// Records the checkpoint root hashes that a voter announced and compares them with this node's. Malformed input is ignored.
    /// </summary>
    public void OnRootsReported(ShardReplica shard, NodeId peer, ReadOnlySpan<ulong> reported)
    {
        if (!IsVoter(shard, peer))
            return;
        CheckpointRoots roots = _shards[shard.Shard.Value].Roots;
        for (; reported is [<= long.MaxValue and var index, var root, ..]; reported = reported[2..])
            roots.AddReported(peer, new LogIndex((long)index), root);

        CompareRoots(shard);
    }

    private static bool IsVoter(ShardReplica shard, NodeId peer) =>
        shard.Raft.Membership is { } membership && membership.Voters.Any(voter => voter.Id == peer);

    private HashVerdict Evaluate(ShardReplica shard, Round round) =>
        round.Votes.Evaluate(node.Self, round.Hash, shard.Raft.Membership!.Voters);

    private void CompareRoots(ShardReplica shard)
    {
        if (shard.Raft.Membership is not { } membership)
            return;
        (HashVerdict verdict, LogIndex index, ulong root) = _shards[shard.Shard.Value]
            .Roots.Compare(node.Self, membership.Voters);
        UpdateAgreed(shard);
        UpdateInDoubt(shard, verdict);
        StopIfDiverged(shard, verdict, "page tree of the checkpoint", index, root);
    }

    private void UpdateAgreed(ShardReplica shard)
    {
        shard.AgreedCheckpoint = _shards[shard.Shard.Value].Roots.Agreed;
        files.Agreed(shard.Shard, shard.AgreedCheckpoint);
        if (shard.Raft.Role != Role.Leader)
            return;
        long heardSinceMs = (node.Clock.MonotonicMicroseconds / 1000) - node.Options.ElectionTimeoutMs;
        shard.CheckpointOfAll = _shards[shard.Shard.Value]
            .Roots.HeldByAll(
                shard
                    .Raft.DescribePeers()
                    .Where(peer =>
                        !peer.IsLearner && peer.LastHeardMs >= heardSinceMs && !shard.SkipsCheckpoint.Contains(peer.Id)
                    )
                    .Select(peer => peer.Id)
            );
    }

    private void StopIfDiverged(ShardReplica shard, HashVerdict verdict, string what, LogIndex index, ulong hash)
    {
        if (verdict is not (HashVerdict.Outvoted or HashVerdict.NoMajority))
            return;
        bool outvoted = verdict == HashVerdict.Outvoted;
        string others = outvoted
            ? "but a majority of the voters has a different one"
            : "and no majority of the voters agrees on any value";
        string message = $"shard {shard.Shard}: {what} at index {index} is {hash:x16} on this node, {others}; stopping the node";
        node.Log.Error(message);
        if (outvoted)
            files.TryMark(shard.Shard, StateMark.Repair);
        else
            files.TryMarkForReplay(shard.Shard);
        throw new StateDivergedException(message);
    }

    /// <summary>
    /// Ends a round of hash comparison, after the voters had a second to respond, and updates whether the local state is in doubt
    /// (contradicted by a voter and not confirmed by a majority). Without responses nothing changes, so a state in doubt stays in
    /// doubt.
    /// </summary>
    private void EndRound(ShardReplica shard, IReadOnlyList<MemberInfo> voters, long nowMs)
    {
        ShardComparison comparison = _shards[shard.Shard.Value];
        if (comparison.Round is { } round)
        {
            HashVerdict verdict = Evaluate(shard, round);
            if (verdict != HashVerdict.Open)
                comparison.HashDisputed = verdict == HashVerdict.Disputed;
        }

        comparison.Roots.KeepOnly(voters);
        (HashVerdict roots, LogIndex index, _) = comparison.Roots.Compare(node.Self, voters);
        UpdateAgreed(shard);
        bool disputed = roots == HashVerdict.Disputed;
        bool rootsDisputed = disputed && comparison.RootsDisputedBefore;
        comparison.RootsDisputedBefore = disputed;
        shard.OthersDiffer = comparison.Roots.OthersDiffer();
        shard.IsOpenElsewhere = comparison.Roots.IsUndecidedElsewhere(voters);
        SetInDoubt(
            shard,
            comparison.HashDisputed || rootsDisputed,
            comparison.HashDisputed ? comparison.Round!.Index : index,
            nowMs
        );
        comparison.Rounds++;
        UpdateInDoubt(shard, roots);
        if (!shard.IsStateUnconfirmed)
            comparison.DisputedSinceMs = nowMs;
        else if (nowMs - comparison.DisputedSinceMs >= ReplayAfterMs)
            StopForReplay(shard);
    }

    /// <summary>
    /// Stops serving this node's state to peers as soon as any voter reports a different state hash. If this state is the wrong
    /// one, a peer that copied it could give it a majority over the correct state. After a start, the state is also withheld
    /// until the other voters have reported their hashes.
    /// </summary>
    private void UpdateInDoubt(ShardReplica shard, HashVerdict roots)
    {
        bool isCompared = _shards[shard.Shard.Value].Rounds >= RoundsUntilTrusted;
        files.SetInDoubt(shard.Shard, !isCompared || shard.IsStateUnconfirmed || roots == HashVerdict.Disputed);
    }

    /// <summary>
    /// Restarts the node to replay its log when two nodes have different states and no third voter has broken the tie. A third
    /// node that needs a checkpoint can never break it, because disputed states are not served to peers. The disagreeing nodes
    /// have the same log and retain an earlier state that a majority agreed on, so a replay fixes the node that diverged and
    /// reproduces the state of the correct one. Both nodes replay, but only once: if they differ again, the cause is not
    /// transient and only an operator can decide which is correct.
    /// </summary>
    private void StopForReplay(ShardReplica shard)
    {
        if (!files.TryMarkForReplay(shard.Shard))
            return;
        string message =
            $"shard {shard.Shard}: the state is in doubt and no voter can break the tie; stopping the node. "
            + $"The next start replays the log"
            + $" from {files[shard.Shard].Agreed}, where a majority last agreed";
        node.Log.Error(message);
        throw new StateDivergedException(message);
    }

    private void SetInDoubt(ShardReplica shard, bool inDoubt, LogIndex at, long nowMs)
    {
        if (inDoubt == shard.IsStateUnconfirmed)
            return;
        shard.SetInDoubt(inDoubt, nowMs * 1000);
        if (!inDoubt)
        {
            node.Log.Info($"shard {shard.Shard}: a majority agrees with this node's state");
            return;
        }

        node.Log.Error(
            $"shard {shard.Shard}: the state at index {at} differs from another voter's, "
                + $"and no majority is known to agree on any state;"
                + " this node serves no requests until a majority agrees"
        );
    }

    private void BeginRound(ShardReplica shard, MembershipRecord membership)
    {
        ShardComparison comparison = _shards[shard.Shard.Value];
        AppliedView applied = shard.Link.Applied;
        if (applied.Index > LogIndex.Zero)
        {
            comparison.Round = new Round(applied.Index, applied.StateHash, new HashVotes());
            SendTo(membership.Voters, shard.Shard, NodeMessageKind.HashWitness, (ulong)applied.Index.Value, applied.StateHash);
        }

        AnnounceRoots(shard.Shard, comparison.Roots, membership);
    }

    /// <summary>
    /// Sends the root hashes of this node's checkpoints to the other members. Learners receive them too, because they must know
    /// which of their checkpoints are correct even though they do not vote.
    /// </summary>
    private void AnnounceRoots(ShardId shard, CheckpointRoots roots, MembershipRecord membership)
    {
        if (roots.Own.Count == 0)
            return;
        ulong[] reported = [.. roots.Own.SelectMany(own => new[] { (ulong)own.Index.Value, own.Root })];
        SendTo(membership.Voters.Concat(membership.Learners), shard, NodeMessageKind.CheckpointRoots, reported);
    }

    private void SendTo(IEnumerable<MemberInfo> members, ShardId shard, NodeMessageKind kind, params ReadOnlySpan<ulong> numbers)
    {
        foreach (MemberInfo member in members)
        {
            if (member.Id != node.Self)
                NodeMessageCodec.Send(node, member.Id, shard, kind, numbers);
        }
    }

    private sealed record Round(LogIndex Index, ulong Hash, HashVotes Votes);

    private sealed class ShardComparison
    {
        public CheckpointRoots Roots { get; } = new();

        public Round? Round { get; set; }

        /// <summary>The number of hash comparison rounds completed since startup.</summary>
        public int Rounds { get; set; }

        /// <summary>
        /// Whether another voter reported a different state hash than this node, while no majority confirmed this node's hash. It
        /// reflects the last round of hash comparison that had a result.
        /// </summary>
        public bool HashDisputed { get; set; }

        /// <summary>
        /// The last time, in monotonic milliseconds, at which no voter disputed the local state. It marks the start of the
        /// current dispute, if there is one.
        /// </summary>
        public long DisputedSinceMs { get; set; }

        /// <summary>
        /// Whether a checkpoint's root hash was disputed in the previous round. A dispute counts only if it lasts two rounds,
        /// because other nodes may still be writing their checkpoints.
        /// </summary>
        public bool RootsDisputedBefore { get; set; }
    }
}
