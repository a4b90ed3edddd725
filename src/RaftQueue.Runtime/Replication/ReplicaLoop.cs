using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// The event loop that runs Raft for all shards of a node. It never blocks on a disk, the apply loop or a peer: events arrive
/// through its inbox, and slow work is handed to other threads. Its heartbeats therefore accurately reflect whether it is alive.
/// </summary>
internal sealed class ReplicaLoop(NodeShared node) : ILoopBody, IWalListener
{
    private const long SweepMicroseconds = 25_000;
    private const long AnnounceIntervalMicroseconds = 1_000_000;

    private readonly Inbox<Action<long>> _inbox = new();
    private ShardReplica[] _shards = [];
    private long _sweptAt;
    private long _announcedAt;
    private bool _membershipChanged = true;

    public ILoopHandle? Handle { get; set; }

    /// <summary>The messages to send at the end of this iteration.</summary>
    public PeerOutbox Outbox { get; } = new(node);

    public PeerTable Peers { get; } = new(node);

    public ApplyWatch[] ApplyWatches { get; init; } = [];

    /// <summary>The earliest time since which an apply loop is stuck, or 0. One such loop makes the whole node unfit.</summary>
    public long ApplyStuckSinceMicroseconds
    {
        get
        {
            long earliest = 0;
            foreach (ApplyWatch watch in ApplyWatches)
            {
                if (watch.StuckSinceMicroseconds is not 0 and var since && (earliest == 0 || since < earliest))
                    earliest = since;
            }

            return earliest;
        }
    }

    public HealthReports Health { get; } = new(node);

    public ConfigurationWatch Configuration { get; } = new(node);

    public ClusterIdentity Identity { get; set; } = null!;

    public WaitingLeases Waiting { get; } = new(node);

    public ClusterChanges Changes { get; } = new(node);

    public Delays Delays { get; } = new(node);

    public Removal Removal { get; } = new(node);

    public StateTransfer Transfers { get; set; } = null!;

    public BootstrapRounds Bootstrap { get; set; } = null!;

    public StateHashWatch Hashes { get; set; } = null!;

    /// <summary>The graceful stop in progress, or null unless the node is stopping.</summary>
    public NodeStop? Stopping { get; private set; }

    public IReadOnlyList<ShardReplica> Shards => _shards;

    /// <summary>Sets the shards. Must be called before the loop starts.</summary>
    public void Use(ShardReplica[] shards)
    {
        _shards = shards;
        // Publish the membership now, because a handshake may happen before the first iteration and reports whether this node is
        // a member yet.
        Publish();
    }

    public ShardReplica Shard(ShardId shard) => _shards[shard.Value];

    /// <summary>Returns the incarnation (data directory id) of a connected peer, or null if the peer is not connected.</summary>
    public Incarnation? IncarnationOf(NodeId peer) => Peers.HandshakeOf(peer)?.Incarnation;

    /// <summary>
    /// Whether any shard's local membership lists this node with its current incarnation (data directory id). False on a first
    /// start, and after the data directory was wiped until the leader has added the new incarnation, regardless of the entries
    /// received. Thread-safe.
    /// </summary>
    public bool IsListedAsMember =>
        Array.Exists(_shards, shard => shard.Link.View.Membership?.Contains(node.Self, node.Incarnation) == true);

    /// <summary>
    /// Runs <paramref name="input"/> on this loop in arrival order, passing the monotonic time in microseconds. May be called
    /// from any thread.
    /// </summary>
    public void Post(Action<long> input)
    {
        _inbox.Add(input);
        Handle?.Wake();
    }

    /// <summary>
    /// Posts a small command for a shard. While the shard is batching commands for its next entry, the loop is not woken for each
    /// one.
    /// </summary>
    public void PostCommand(ShardReplica shard, Action<long> input)
    {
        _inbox.Add(input);
        long batchDeadline = shard.Proposals.BatchDeadlineMicroseconds;
        if (batchDeadline == 0)
            Handle?.Wake();
        else
            Handle?.WakeBy(batchDeadline);
    }

    /// <summary>
    /// Posts an input without waking the loop. The caller must call <see cref="EndOfBatch"/> after its last input.
    /// </summary>
    public void PostInBatch(Action<long> input) => _inbox.Add(input);

    /// <summary>
    /// Processes the inputs posted with <c>PostInBatch</c> by running one loop iteration on the calling log or network thread,
    /// unless the loop is already running. This costs less than waking the loop's own thread.
    /// </summary>
    public void EndOfBatch()
    {
        if (!_inbox.IsEmpty)
            Handle?.RunInline();
    }

    /// <summary>Reports to Raft that the log is durable through this entry. Called on the log loop.</summary>
    public void Persisted(ShardId shard, LogIndex index, Term term) =>
        PostInBatch(now => Shard(shard).Raft.Persisted(index, term, now / 1000));

    /// <summary>Reports to Raft that its term and vote are durable. Called on the log loop.</summary>
    public void HardStatePersisted(ShardId shard, HardState state) =>
        Post(now => Shard(shard).Raft.HardStatePersisted(state, now / 1000));

    /// <summary>Logs that the log disk has become full or has space again. Called on the log loop.</summary>
    public void DiskFullChanged(bool full)
    {
        if (full)
            node.Log.Error("the log disk is full; new work is rejected, and the reserved space is used to finish existing jobs");
        else
            node.Log.Info("the log disk has free space again");
    }

    /// <summary>Begins a graceful stop that the operator requested.</summary>
    public void BeginStop(NodeStop stop, long nowMicroseconds)
    {
        Stopping = stop;
        foreach (ShardReplica shard in _shards)
            shard.BeginStop(nowMicroseconds);
    }

    public void MembershipChanged() => _membershipChanged = true;

    /// <summary>
    /// Lets the leader replace a member's old incarnation (data directory id) with the one in its handshake, after the member's
    /// data directory was wiped. This applies if the peer reports that it is new or wiped, or if another shard has already
    /// accepted the new incarnation.
    /// </summary>
    public void NoticeIncarnation(NodeId peer, Handshake theirs, long nowMicroseconds)
    {
        if (!theirs.Blank && !Array.Exists(_shards, shard => shard.Raft.Membership?.Contains(peer, theirs.Incarnation) == true))
            return;
        foreach (ShardReplica shard in _shards)
        {
            if (shard.Raft.Membership is not { } membership || membership.Contains(peer, theirs.Incarnation))
                continue;
            shard.Raft.PeerIncarnation(peer, theirs.Incarnation, InfoOf(theirs, membership.Find(peer)), nowMicroseconds / 1000);
        }
    }

    public long RunOnce()
    {
        long now = node.Clock.MonotonicMicroseconds;
        foreach (Action<long> input in _inbox.TakeAll())
            input(now);
        bool sweep = now - _sweptAt >= SweepMicroseconds;
        if (sweep)
        {
            _sweptAt = now;
            foreach (ApplyWatch watch in ApplyWatches)
                watch.Sweep(now);
        }

        foreach (ShardReplica shard in _shards)
        {
            if (sweep)
                shard.Sweep(now);
            shard.Advance(now);
        }

        Outbox.Flush();
        if (_membershipChanged)
        {
            _membershipChanged = false;
            Peers.UpdatePeers(_shards);
        }

        if (sweep)
        {
            Bootstrap.Sweep(this, now);
            Identity.Sweep(this, now / 1000);
            NoticeIncarnations(now);
            Hashes.Sweep(this, now);
            Transfers.Sweep(now, Peers);
            Changes.Sweep(this, now);
            Removal.Sweep(this);
            Publish();
            Health.Sweep(this, now);
            Configuration.Sweep(this, now / 1000);
            Delays.Sweep(now);
            if (now - _announcedAt >= AnnounceIntervalMicroseconds)
                AnnounceMembership(now);
            Stopping?.Sweep(this, now);
        }

        bool batchEnded = false;
        foreach (ShardReplica shard in _shards)
            batchEnded |= shard.Proposals.PublishBatchDeadline(now);

        // Threads that submit a command do not wake this loop if it is already due to wake at the deadline for batching commands.
        // If that batch ended during this iteration, such a command may still be in the inbox, so run again immediately.
        return batchEnded && !_inbox.IsEmpty ? now : NextDeadline(now);
    }

    private void Publish()
    {
        foreach (ShardReplica shard in _shards)
            shard.Link.View = shard.Describe();
    }

    /// <summary>
    /// On the leader, handles a report from a peer whose data directory was wiped. The report names the log entry that added the
    /// peer's new incarnation (data directory id) to the membership. If the leader's log lacks that entry, the entry is or will
    /// be lost, so the leader adds the incarnation again. Until then the leader cannot correct the peer's log, because it ignores
    /// responses from an unknown incarnation.
    /// </summary>
    public void OnMembershipClaim(ShardReplica shard, NodeId peer, Term term, LogIndex index, long nowMicroseconds)
    {
        if (!shard.Raft.LeaderReady || Peers.HandshakeOf(peer) is not { } theirs)
            return;
        if (shard.Raft.Membership is not { } membership || membership.Contains(peer, theirs.Incarnation))
            return;
        // The peer reports the log entry that made it a member. If that entry precedes the local log, assume that it was
        // committed. The peer is then running on an old data directory that the cluster has since replaced, and must not be added
        // again.
        bool mayBeCommitted =
            index > LogIndex.Zero
            && index <= shard.Raft.LastIndex
            && (node.Wal.Log(shard.Shard).TermAt(index) is not { } known || known == term);
        if (mayBeCommitted)
            return;
        shard.Raft.PeerIncarnation(peer, theirs.Incarnation, InfoOf(theirs, membership.Find(peer)), nowMicroseconds / 1000);
    }

    /// <summary>
    /// Reports to each shard's leader which membership entry lists this node, until that entry is known to be committed (see
    /// <see cref="OnMembershipClaim"/>). As the leader, notifies removed nodes. This is repeated because frames can be lost and
    /// leaders change.
    /// </summary>
    private void AnnounceMembership(long now)
    {
        _announcedAt = now;
        foreach (ShardReplica shard in _shards)
        {
            Removal.NotifyNonMembers(shard, Peers);
            if (shard.Raft.Leader.IsNone || shard.Raft.Leader == node.Self || shard.Raft.Membership is not { } membership)
                continue;
            bool isListed = membership.Contains(node.Self, node.Incarnation);
            LogIndex index = isListed ? shard.Raft.MembershipIndex : LogIndex.Zero;
            if (isListed && shard.Raft.CommitIndex >= index)
                continue;
            Term term = isListed ? node.Wal.Log(shard.Shard).TermAt(index) ?? Term.Zero : Term.Zero;
            NodeMessageCodec.Send(
                node,
                shard.Raft.Leader,
                shard.Shard,
                NodeMessageKind.Named,
                (ulong)term.Value,
                (ulong)index.Value
            );
        }
    }

    /// <summary>
    /// Returns the member record for a peer that connected with a new data directory. It uses the addresses that the peer
    /// advertises, except for a joining node, whose addresses were given by the operator.
    /// </summary>
    private static MemberInfo InfoOf(Handshake theirs, MemberInfo? known) =>
        known is not null && (known.Incarnation == ClusterChangeStep.PlaceholderIncarnation || theirs.PeerAddress.Length == 0)
            ? known
            : new MemberInfo(theirs.Node, theirs.Incarnation, theirs.PeerAddress, theirs.HttpAddress);

    private void NoticeIncarnations(long now)
    {
        // Check the connected peers for wiped data directories periodically, because this node may not have been the leader when
        // a wiped node connected.
        foreach (NodeId peer in Peers.ConnectedPeers())
        {
            if (Peers.HandshakeOf(peer) is { } handshake)
                NoticeIncarnation(peer, handshake, now);
        }
    }

    private long NextDeadline(long now)
    {
        long next = _sweptAt + SweepMicroseconds;
        foreach (ShardReplica shard in _shards)
            next = Math.Min(next, shard.NextDeadline(now));
        return next;
    }
}
