using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Storage;
using RaftQueue.TestKit;
using RaftQueue.Transport;

namespace RaftQueue.Simulation;

/// <summary>
/// Checks Raft's invariants (P10) on every vote that is sent, and after every step on each node that did any work.
/// </summary>
/// <remarks>
/// There is one leader per term, and it has all committed entries. A node votes once per term, terms never decrease, logs match,
/// and committed entries never change. Equal indexes imply equal state and equal pages. Cluster time is never ahead of real time
/// (P5).
/// </remarks>
internal sealed class ClusterWatch
{
    /// <summary>How far rounding to milliseconds may move a timestamp ahead.</summary>
    public const long StampToleranceMs = 2;

    /// <summary>
    /// The maximum age of a leader's samples of other clocks (see LeaderClock). Since the sample, the leader's own clock has
    /// advanced at its own rate.
    /// </summary>
    private const long OldestSampleMs = 11_000;

    private const int MostBytesOfASmallFrame = 1_024;

    /// <summary>The number of findings after which a node's process is no longer checked.</summary>
    private const int MostOfALife = 3;

    private readonly SimulatedCluster _cluster;
    private readonly Findings _findings;
    private readonly RaftChecker _raft = new();
    private readonly CommittedLog[] _committed;
    private readonly Dictionary<NodeId, Life> _lives = [];
    private readonly List<Message> _messages = [];
    private readonly QuorumChecker _quorums = new();
    private readonly LeaderWatch _leaders;
    private readonly MembershipWatch _memberships;
    private readonly TimeWatch _time;
    private long _mostDriftPpm;

    public ClusterWatch(SimulatedCluster cluster, int shards, Findings findings)
    {
        _cluster = cluster;
        _findings = findings;
        _committed = [.. Enumerable.Range(0, shards).Select(_ => new CommittedLog())];
        _memberships = new MembershipWatch(_committed);
        _leaders = new LeaderWatch(cluster);
        Pages = new PageWatch(_raft);
        Disks = new DiskWatch(cluster);
        _time = new TimeWatch(cluster);
        cluster.Network.Sent = NoteSent;
    }

    /// <summary>The total number of committed entries.</summary>
    public int Entries => _committed.Sum(log => log.Count);

    /// <summary>Compares the nodes' pages at equal indexes.</summary>
    public PageWatch Pages { get; }

    /// <summary>Checks the nodes' durability claims against their disks.</summary>
    public DiskWatch Disks { get; }

    /// <summary>
    /// Whether checking of some node was cut short, so that more entries may be committed than the watch knows.
    /// </summary>
    public bool IsBlind { get; private set; }

    /// <summary>The number of node processes that ended and were followed by a restart.</summary>
    public int LivesEnded { get; private set; }

    /// <summary>
    /// The number of ended processes whose last step was not checked, because they shut down gracefully or a disk error stopped
    /// them in the middle of a slice of the replica or apply loop.
    /// </summary>
    public int LivesUnseen { get; private set; }

    /// <summary>Checks every node. A violation on one node is recorded and does not prevent checking the others.</summary>
    /// <remarks>
    /// Injected disk errors affect only the nodes' own operations, not the watch. Injected corruption that the watch encounters
    /// before the node does is not a finding.
    /// </remarks>
    public void AfterStep()
    {
        _time.Note();
        foreach (SimulatedNode node in _cluster.Nodes) LookAt(node);
    }

    /// <summary>
    /// Checks the last step of a node that is stopping in the middle of a slice. This is possible only if a disk loop was
    /// running, because those loops do not touch the replica and apply state, which is inconsistent in the middle of its own
    /// slices.
    /// </summary>
    public void Stops(SimulatedNode node)
    {
        if (node.Loops?.LastLoop is Loop.Log or Loop.Segments or Loop.Checkpoint or Loop.Eviction) LookAt(node);
    }

    /// <summary>Returns the committed entries of a shard from index 1 through <paramref name="end"/>.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Log(int shard, LogIndex end) => _committed[shard].To(end);

    /// <summary>Returns how far an entry's timestamp lagged real time when the entry was first seen on any node.</summary>
    public long LagMs(ShardId shard, LogIndex index) => _committed[shard.Value].LagMs(index) + AheadMs;

    /// <summary>The maximum drift of any monotonic clock, in parts per million.</summary>
    public long MostDriftPpm
    {
        get => _mostDriftPpm;
        set
        {
            _mostDriftPpm = value;
            _time.DriftMs = AheadMs;
        }
    }

    /// <summary>The maximum time by which a message may be delayed or replayed.</summary>
    public long MostLateMs
    {
        set => _time.LateMs = value;
    }

    /// <summary>How far drifting clocks may move cluster time ahead.</summary>
    private long AheadMs => MostDriftPpm * OldestSampleMs / 1_000_000;

    /// <summary>Returns the index through which all committed entries are known.</summary>
    public LogIndex CommittedTo(int shard) => _committed[shard].KnownTo;

    public ulong? StateHashAt(ShardId shard, LogIndex index) => _raft.StateAt(shard, index.Value);

    private void Ended(Life life)
    {
        LivesEnded++;
        if (life.SlicesSeen != life.Loops.Slices && life.Findings < MostOfALife) LivesUnseen++;
    }

    /// <summary>Returns null if there is nothing to check, because a node is unchanged if none of its loops has run.</summary>
    private Life? LifeOf(SimulatedNode simulated, Node node)
    {
        if (!_lives.TryGetValue(simulated.Id, out Life? life) || life.Node != node)
        {
            if (life is not null) Ended(life);
            _lives[simulated.Id] = life = new Life(node, simulated.Loops!, ViewsOf(node));
        }

        long slices = simulated.Loops!.Slices;
        if (life.SlicesSeen == slices || life.Findings >= MostOfALife) return null;
        life.SlicesSeen = slices;
        return life;
    }

    private ReplicaView[] ViewsOf(Node node) =>
        [.. node.Parts.Replica.Shards.Select(shard => new ReplicaView(node.Parts.Shared.Wal.Log(shard.Shard), _committed[shard.Shard.Value].Find))];

    private void LookAt(SimulatedNode node)
    {
        if (node.Node is not { } running || LifeOf(node, running) is not { } life) return;
        node.Disk.IsWatched = true;
        try
        {
            Look(node, running, life);
        }
        catch (Exception exception) when (exception is StorageDamagedException or RaftQueue.Pages.CheckpointDamagedException && node.Damaged != DamagedParts.None)
        {
            _cluster.Tell($"could not inspect node {node.Id}: {exception.Message}");
        }
        catch (PropertyViolatedException violated)
        {
            _findings.Note(violated);
            life.Findings++;
            IsBlind = true;
        }
        finally
        {
            node.Disk.IsWatched = false;
        }
    }

    private void Look(SimulatedNode simulated, Node node, Life life)
    {
        // Only the checkpoint loop can change which checkpoint is the newest.
        long checkpointSlices = life.Loops.SlicesOf(Loop.Checkpoint);
        bool hasCheckpoint = life.CheckpointSlicesSeen != checkpointSlices || _cluster.Spoiled.Any;
        foreach (ShardReplica replica in node.Parts.Replica.Shards)
        {
            _cluster.Spoiled.Look(simulated.Id, replica.Apply);
            Look(simulated, replica, life.Views[replica.Shard.Value]);
            if (hasCheckpoint && !_cluster.Spoiled.Has(simulated.Id, replica.Shard)) Pages.LookAtCheckpoint(simulated.Id, node, replica.Shard);
        }

        Disks.Look(simulated, node, hasCheckpoint);
        life.CheckpointSlicesSeen = checkpointSlices;
        _memberships.Look(simulated.Id, node);
        _leaders.Look(simulated, node, _cluster.Clock.MonotonicMicroseconds);
    }

    private void Look(SimulatedNode simulated, ShardReplica replica, ReplicaView view)
    {
        NodeId id = simulated.Id;
        ShardId shard = replica.Shard;
        RaftNode raft = replica.Raft;
        CommittedLog committed = _committed[shard.Value];

        // The node has just started from a checkpoint beyond the end of its log. The stored log is discarded before it is read.
        if (raft.Effects.LogRestart is not null) return;
        if (raft.LastIndex != view.LastIndex || raft.LastTerm != view.LastTerm) NoteEntries(simulated, replica, view);
        LookAtLeader(id, raft, shard, view);
        if (raft.Role == Role.Leader && raft.Membership is not null) _time.Leads(simulated, replica);
        Require.That(raft.CommitIndex >= view.CommitIndex, $"P10: the commit index of node {id} went back from {view.CommitIndex} to {raft.CommitIndex} in shard {shard}");
        if (raft.CommitIndex > view.CommitIndex) NoteCommitted(id, raft, shard, view, committed);
        AppliedView applied = replica.Link.Applied;
        if (applied.Index == view.AppliedIndex) return;
        view.AppliedIndex = applied.Index;
        _raft.Applied(shard, id, applied.Index.Value, applied.StateHash);
        if (!_cluster.Spoiled.Has(id, shard)) Pages.Applied(id, replica, applied.Index);
    }

    /// <summary>Checks a leader's election and commits.</summary>
    /// <remarks>
    /// A term has only one leader, so whatever a node commits in a term that it has led, it committed by counting replicas. This
    /// holds even if that commit removed it from leadership. If the term started in this step, it holds only for a commit that
    /// ends with an entry of the term.
    /// </remarks>
    private void LookAtLeader(NodeId id, RaftNode raft, ShardId shard, ReplicaView view)
    {
        if (raft.Membership is not { } membership) return;
        bool hasLed = view.LeadsTerm == raft.Term;
        if (!hasLed && raft.Role != Role.Leader) return;
        if (!hasLed)
        {
            view.LeadsTerm = raft.Term;
            view.Memberships.Clear();
            view.Memberships.Add((raft.MembershipIndex.Value, HalvesOf(membership)));
            _raft.Leads(shard, raft.Term.Value, id);
            _quorums.Leads(shard, raft.Term.Value, id, view.Memberships[0].Halves);
            CheckComplete(id, shard, raft.Term, view);
        }

        if (raft.CommitIndex > view.CommitIndex && (hasLed || view.Find(raft.CommitIndex)?.Term == raft.Term)) CheckCounted(id, raft, shard, view);
    }

    private static Halves HalvesOf(MembershipRecord membership) => new(
        [.. membership.Voters.Select(member => (member.Id, member.Incarnation))], [.. membership.Outgoing.Select(member => (member.Id, member.Incarnation))]);

    /// <summary>
    /// Checks a commit against every membership that was in the log since the node became leader, including one that was appended
    /// and superseded within this step.
    /// </summary>
    private void CheckCounted(NodeId id, RaftNode raft, ShardId shard, ReplicaView view)
    {
        long to = raft.CommitIndex.Value;
        if (view.Find(raft.CommitIndex) is { } last) QuorumChecker.Counts(shard, raft.Term.Value, id, last.Index.Value, last.Term.Value);
        _quorums.Commits(shard, raft.Term.Value, id, raft.DurableIndex.Value, view.CommitIndex.Value, to, view.Memberships);
        while (view.Memberships.Count > 1 && view.Memberships[1].Index <= to) view.Memberships.RemoveAt(0);
    }

    private void NoteEntries(SimulatedNode simulated, ShardReplica replica, ReplicaView view) =>
        view.Update(replica.Raft.LastIndex, replica.Raft.LastTerm, (entry, before) => NoteEntry(simulated, replica, view, entry, before));

    private void NoteEntry(SimulatedNode simulated, ShardReplica replica, ReplicaView view, LogEntry entry, LogEntry? before)
    {
        ShardId shard = replica.Shard;
        NodeId id = simulated.Id;
        if (entry.Membership is { } membership && view.LeadsTerm == entry.Term) view.Memberships.Add((entry.Index.Value, HalvesOf(membership)));
        if (before is not null)
            _raft.Holds(shard, id, entry.Term.Value, entry.Index.Value, ReplicaView.ChecksumOf(entry), ReplicaView.ChecksumOf(before));
        bool isNew = _committed[shard.Value].Saw(entry, _cluster.Clock.WallUnixMs);
        long ahead = entry.Header.TimestampMs - _cluster.Clock.WallUnixMs;
        Require.That(!isNew || ahead <= StampToleranceMs + AheadMs, $"P5: the timestamp of entry {entry.Index} of shard {shard} is {ahead} ms ahead of real time");
        if (replica.Raft.Role == Role.Leader && replica.Raft.Term == entry.Term) _time.Stamped(simulated, replica, entry, before);
    }

    private void NoteCommitted(NodeId id, RaftNode raft, ShardId shard, ReplicaView view, CommittedLog committed)
    {
        for (long at = view.CommitIndex.Value + 1; at <= raft.CommitIndex.Value; at++)
        {
            // Entries before the start of the log are covered by a checkpoint.
            if (view.Find(new LogIndex(at)) is not { } entry) continue;
            _raft.Committed(shard, id, at, ReplicaView.ChecksumOf(entry));
            committed.Add(entry, raft.Term);
        }

        view.CommitIndex = raft.CommitIndex;
    }

    /// <summary>
    /// Checks leader completeness. Because of log matching, it is enough to check the newest entry known to have been committed
    /// in an earlier term.
    /// </summary>
    private void CheckComplete(NodeId id, ShardId shard, Term term, ReplicaView view)
    {
        if (_committed[shard.Value].LastBefore(term) is not { } last) return;
        bool has = view.FirstIndex > last.Index
            || (view.Find(last.Index) is { } own && ReplicaView.ChecksumOf(own) == ReplicaView.ChecksumOf(last));
        Require.That(has, $"P10: node {id} leads term {term} of shard {shard} but lacks the committed entry {last}");
    }

    private void NoteSent(NodeId from, Incarnation sender, FrameKind kind, bool urgent, ReadOnlySpan<byte> payload)
    {
        try
        {
            NotePromises(from, sender, kind, urgent, payload);
        }
        catch (PropertyViolatedException violated)
        {
            // Record the violation here so that the exception does not propagate into the sending node.
            _findings.Note(violated);
        }
    }

    /// <summary>A node must have persisted the term and vote of every message that it sends.</summary>
    private void NotePromises(NodeId from, Incarnation sender, FrameKind kind, bool urgent, ReadOnlySpan<byte> payload)
    {
        // Skip large non-urgent frames, which carry entries. The messages of interest are in urgent or small frames.
        if (kind != FrameKind.Raft || (!urgent && payload.Length > MostBytesOfASmallFrame)) return;
        _messages.Clear();
        Require.That(MessageCodec.TryDecode(payload.ToArray(), _messages), $"P10: node {from} sent messages that cannot be decoded");
        foreach (Message message in _messages)
        {
            if (message.Kind is MessageKind.PreVote or MessageKind.PreVoteReply) continue;
            NodeId vote = message.Kind switch
            {
                MessageKind.VoteReply when !message.Reject => message.To,
                MessageKind.Vote => from,
                _ => NodeId.None,
            };
            _raft.Promises(message.Shard, sender, from, message.Term.Value, vote);
            Disks.Promises(from, sender, message.Shard, message.Term, vote);
            if (message is { Kind: MessageKind.VoteReply, Reject: false })
                _quorums.Votes(message.Shard, message.Term.Value, message.To, from, sender);
            else if (message is { Kind: MessageKind.AppendReply, Reject: false })
                _quorums.Acknowledges(message.Shard, message.Term.Value, from, sender, message.Index.Value, DurableOf(from, message));
        }
    }

    /// <summary>
    /// Returns the node's durable index, or null if the node has since moved to another term, in which its log may have been
    /// truncated.
    /// </summary>
    private long? DurableOf(NodeId from, Message message) =>
        _cluster[from.Value].Node?.Parts.Replica.Shards[message.Shard.Value].Raft is { } raft && raft.Term == message.Term ? raft.DurableIndex.Value : null;

    /// <summary>The most recent observation of one process of a node.</summary>
    private sealed class Life(Node node, ManualLoopHost loops, ReplicaView[] views)
    {
        public ManualLoopHost Loops => loops;

        public Node Node => node;

        public ReplicaView[] Views => views;

        public long SlicesSeen { get; set; } = -1;

        /// <summary>The number of slices of the checkpoint loop that have been observed.</summary>
        public long CheckpointSlicesSeen { get; set; } = -1;

        public int Findings { get; set; }
    }
}
