using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Storage;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// The loop that runs consensus for all shards of a node. It never waits for a disk, for apply or for a peer: everything
/// comes in as an input and goes out as an effect, so that its heartbeats tell the truth about it.
/// </summary>
internal sealed class ReplicaLoop(NodeShared node) : ILoopBody, IWalListener
{
    private const long SweepMicroseconds = 25_000;
    private const long NamedMicroseconds = 1_000_000;

    private readonly Inbox<Action<long>> _inbox = new();
    private ShardReplica[] _shards = [];
    private long _sweptAt;
    private long _namedAt;
    private bool _membershipChanged = true;

    public ILoopHandle? Handle { get; set; }

    /// <summary>Messages that leave at the end of this round.</summary>
    public PeerOutbox Outbox { get; } = new(node);

    public PeerTable Peers { get; } = new(node);

    public ApplyWatch ApplyWatch { get; } = new(node);

    public WaitingLeases Waiting { get; } = new(node);

    public ClusterChanges Changes { get; } = new(node);

    public Delays Delays { get; } = new(node);

    public Removal Removal { get; } = new(node);

    public StateTransfer Transfers { get; set; } = null!;

    public BootstrapRounds Bootstrap { get; set; } = null!;

    public StateHashWatch Hashes { get; set; } = null!;

    /// <summary>Set while the node stops.</summary>
    public NodeStop? Stopping { get; private set; }

    public IReadOnlyList<ShardReplica> Shards => _shards;

    /// <summary>Before the loop starts.</summary>
    public void Use(ShardReplica[] shards)
    {
        _shards = shards;
        // Peers are told whether this node is blank before the first round.
        Publish();
    }

    public ShardReplica Shard(ShardId shard) => _shards[shard.Value];

    /// <summary>The incarnation under which a peer is connected, or null.</summary>
    public Incarnation? IncarnationOf(NodeId peer) => Peers.HandshakeOf(peer)?.Incarnation;

    /// <summary>
    /// Any thread: a membership that this node holds names it. Not so on a first start, and for a wiped node that was not swapped
    /// in yet, whatever entries it may have received.
    /// </summary>
    public bool NamesItself => Array.Exists(
        _shards, shard => shard.Link.View.Membership?.Names(node.Self, node.Incarnation) == true);

    /// <summary>Any thread: <paramref name="input"/> runs on this loop, in order of arrival, and is told the monotonic time in microseconds.</summary>
    public void Post(Action<long> input)
    {
        _inbox.Add(input);
        Handle?.Wake();
    }

    /// <summary>The same for a short command of a shard. While that gathers commands for its next entry, the loop need not wake for each.</summary>
    public void PostCommand(ShardReplica shard, Action<long> input)
    {
        _inbox.Add(input);
        long gathersUntil = shard.Proposals.GathersUntilMicroseconds;
        if (gathersUntil == 0) Handle?.Wake();
        else Handle?.WakeBy(gathersUntil);
    }

    /// <summary>The same for a thread that calls <see cref="EndOfBatch"/> after the last input that it has at hand.</summary>
    public void PostInBatch(Action<long> input) => _inbox.Add(input);

    /// <summary>The log's thread or a peer's: runs this loop itself, unless it runs. Waking its thread costs more than a turn does.</summary>
    public void EndOfBatch()
    {
        if (!_inbox.IsEmpty) Handle?.RunHere();
    }

    /// <summary>Log loop.</summary>
    public void Persisted(ShardId shard, LogIndex index, Term term) => PostInBatch(now => Shard(shard).Raft.Persisted(index, term, now / 1000));

    /// <summary>Log loop.</summary>
    public void HardStatePersisted(ShardId shard, HardState state) => Post(now => Shard(shard).Raft.HardStatePersisted(state, now / 1000));

    /// <summary>Log loop.</summary>
    public void DiskFullChanged(bool full)
    {
        if (full) node.Log.Error("the log's disk is full: new work is refused, finishing goes on with the reserve");
        else node.Log.Info("the log's disk has space again");
    }

    /// <summary>The operator asked this node to stop.</summary>
    public void BeginStop(NodeStop stop, long nowMicroseconds)
    {
        Stopping = stop;
        foreach (ShardReplica shard in _shards) shard.BeginStop(nowMicroseconds);
    }

    public void MembershipChanged() => _membershipChanged = true;

    /// <summary>
    /// A blank node under an incarnation that a shard's membership does not name was wiped: the leader swaps it in by itself. So it
    /// does where another shard has taken that incarnation in already: the node is not blank any more, but here it is still missing.
    /// </summary>
    public void NoticeIncarnation(NodeId peer, Handshake theirs, long nowMicroseconds)
    {
        if (!theirs.Blank && !Array.Exists(_shards, shard => shard.Raft.Membership?.Names(peer, theirs.Incarnation) == true)) return;
        foreach (ShardReplica shard in _shards)
        {
            if (shard.Raft.Membership is not { } membership || membership.Names(peer, theirs.Incarnation)) continue;
            shard.Raft.PeerIncarnation(peer, theirs.Incarnation, InfoOf(theirs, membership.Find(peer)), nowMicroseconds / 1000);
        }
    }

    public long RunOnce()
    {
        long now = node.Clock.MonotonicMicroseconds;
        foreach (Action<long> input in _inbox.TakeAll()) input(now);
        bool sweep = now - _sweptAt >= SweepMicroseconds;
        if (sweep)
        {
            _sweptAt = now;
            ApplyWatch.Sweep(_shards, now);
        }

        foreach (ShardReplica shard in _shards)
        {
            if (sweep) shard.Sweep(now);
            shard.Advance(now);
        }

        Outbox.Flush();
        if (_membershipChanged)
        {
            _membershipChanged = false;
            Peers.Follow(_shards);
        }

        if (sweep)
        {
            Bootstrap.Sweep(this, now);
            NoticeIncarnations(now);
            Hashes.Sweep(this, now);
            Transfers.Sweep(now, Peers);
            Changes.Sweep(this, now);
            Removal.Sweep(this);
            Publish();
            Delays.Sweep(now);
            if (now - _namedAt >= NamedMicroseconds) SayNames(now);
            Stopping?.Sweep(this, now);
        }

        bool endedGathering = false;
        foreach (ShardReplica shard in _shards) endedGathering |= shard.Proposals.PublishGathering(now);

        // A command that came during this turn may have counted on the end of the gathering for its wake.
        return endedGathering && !_inbox.IsEmpty ? now : NextDeadline(now);
    }

    private void Publish()
    {
        foreach (ShardReplica shard in _shards) shard.Link.View = shard.Describe();
    }

    /// <summary>
    /// A wiped node holds the entry that names it in a log that goes another way than the leader's: that entry is lost, or will
    /// be. Until it is swapped in its log is not brought in line either, because the answers of a stranger do not count.
    /// </summary>
    public void SaysItsName(ShardReplica shard, NodeId peer, Term term, LogIndex index, long nowMicroseconds)
    {
        if (!shard.Raft.LeaderReady || Peers.HandshakeOf(peer) is not { } theirs) return;
        if (shard.Raft.Membership is not { } membership || membership.Names(peer, theirs.Incarnation)) return;
        // Before the first entry here it may have been committed long ago: a node that was replaced, back from the dead.
        bool mayBeCommitted = index > LogIndex.Zero && index <= shard.Raft.LastIndex
            && (node.Wal.Log(shard.Shard).TermAt(index) is not { } known || known == term);
        if (mayBeCommitted) return;
        shard.Raft.PeerIncarnation(peer, theirs.Incarnation, InfoOf(theirs, membership.Find(peer)), nowMicroseconds / 1000);
    }

    /// <summary>Tells the leaders what <see cref="SaysItsName"/> needs; repeated, because frames are lost and leaders change.</summary>
    private void SayNames(long now)
    {
        _namedAt = now;
        foreach (ShardReplica shard in _shards)
        {
            Removal.Tell(shard, Peers);
            if (shard.Raft.Leader.IsNone || shard.Raft.Leader == node.Self || shard.Raft.Membership is not { } membership) continue;
            bool named = membership.Names(node.Self, node.Incarnation);
            LogIndex index = named ? shard.Raft.MembershipIndex : LogIndex.Zero;
            if (named && shard.Raft.CommitIndex >= index) continue;
            Term term = named ? node.Wal.Log(shard.Shard).TermAt(index) ?? Term.Zero : Term.Zero;
            NodeMessageCodec.Send(node, shard.Raft.Leader, shard.Shard, NodeMessageKind.Named, (ulong)term.Value, (ulong)index.Value);
        }
    }

    /// <summary>A node says itself where it is, but for a new one: of that its operator did.</summary>
    private static MemberInfo InfoOf(Handshake theirs, MemberInfo? known) =>
        known is not null && (known.Incarnation == ClusterChangeStep.Awaited || theirs.PeerAddress.Length == 0)
            ? known
            : new MemberInfo(theirs.Node, theirs.Incarnation, theirs.PeerAddress, theirs.HttpAddress);

    private void NoticeIncarnations(long now)
    {
        // Repeated, because the node that leads now may not have led when the wiped node connected.
        foreach (NodeId peer in Peers.ConnectedPeers())
        {
            if (Peers.HandshakeOf(peer) is { } handshake) NoticeIncarnation(peer, handshake, now);
        }
    }

    private long NextDeadline(long now)
    {
        long next = _sweptAt + SweepMicroseconds;
        foreach (ShardReplica shard in _shards) next = Math.Min(next, shard.NextDeadline(now));
        return next;
    }
}
