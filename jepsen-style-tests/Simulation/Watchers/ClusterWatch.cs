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
    /// <summary>How far an entry's timestamp may be ahead of real time because of rounding to milliseconds.</summary>
    public const long StampToleranceMs = 2;

    /// <summary>
    /// The maximum age of a leader's samples of other nodes' clocks (see LeaderClock). It bounds how much error a drifting clock
    /// can add to cluster time.
    /// </summary>
    private const long OldestSampleMs = 11_000;

    private const int MaxSmallFrameBytes = 1_024;

    /// <summary>The number of violations after which checking of a node stops until the node restarts.</summary>
    private const int MaxFindingsPerProcess = 3;

    private readonly SimulatedCluster _cluster;
    private readonly Findings _findings;
    private readonly RaftChecker _raft = new();
    private readonly CommittedLog[] _committed;
    private readonly Dictionary<NodeId, ObservedProcess> _processes = [];
    private readonly List<Message> _messages = [];
    private readonly QuorumChecker _quorums = new();
    private readonly LeaderWatch _leaders;
    private readonly MembershipWatch _memberships;
    private readonly TimeWatch _time;
    private long _maxDriftPpm;

    public ClusterWatch(SimulatedCluster cluster, int shards, Findings findings)
    {
        _cluster = cluster;
        _findings = findings;
        _committed = [.. Enumerable.Range(0, shards).Select(_ => new CommittedLog())];
        _memberships = new MembershipWatch(_committed);
        _leaders = new LeaderWatch(cluster, _committed);
        Pages = new PageWatch(_raft);
        Disks = new DiskWatch(cluster);
        Upgrades = new UpgradeChecker(cluster, _committed);
        _time = new TimeWatch(cluster);
        cluster.Network.Sent = OnSent;
    }

    /// <summary>The total number of committed entries.</summary>
    public int Entries => _committed.Sum(log => log.Count);

    /// <summary>The committed entries of each shard.</summary>
    public IEnumerable<IReadOnlyList<ReadOnlyMemory<byte>>> Logs => _committed.Select(log => log.To(log.KnownTo));

    public PageWatch Pages { get; }

    public DiskWatch Disks { get; }

    public UpgradeChecker Upgrades { get; }

    /// <summary>
    /// Whether a violation interrupted the check of some node. If so, this class's record of the committed entries may have gaps.
    /// </summary>
    public bool IsIncomplete { get; private set; }

    /// <summary>The number of node processes that ended and were followed by a restart.</summary>
    public int LivesEnded { get; private set; }

    /// <summary>
    /// The number of ended processes whose last step could not be checked, because they shut down gracefully or a disk error
    /// stopped them in the middle of an iteration of the replica or apply loop.
    /// </summary>
    public int LivesUnseen { get; private set; }

    /// <summary>Checks every node. A violation on one node is recorded and does not prevent checking the others.</summary>
    /// <remarks>
    /// Injected disk errors affect only the nodes' own operations, not the reads of these checks. If a check encounters injected
    /// corruption before the node does, that is not a violation.
    /// </remarks>
    public void AfterStep()
    {
        _time.RecordClocks();
        Upgrades.RecordReleases();
        foreach (SimulatedNode node in _cluster.Nodes)
            CheckNode(node);
    }

    /// <summary>
    /// Checks a node one last time when it fails in the middle of an iteration of one of its processing loops. Only a failure in
    /// a loop that writes to disk is checked, because an interrupted Raft (replica) loop or apply loop leaves the node's
    /// in-memory state inconsistent.
    /// </summary>
    public void OnStopping(SimulatedNode node)
    {
        if (node.Loops?.LastLoop is Loop.Log or Loop.Segments or Loop.Checkpoint or Loop.Eviction)
            CheckNode(node);
    }

    /// <summary>Returns the committed entries of a shard from index 1 through <paramref name="end"/>.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Log(int shard, LogIndex end) => _committed[shard].To(end);

    /// <summary>Returns how far an entry's timestamp lagged real time when the entry was first seen on any node.</summary>
    public long LagMs(ShardId shard, LogIndex index) => _committed[shard.Value].LagMs(index) + AheadMs;

    /// <summary>The maximum drift of any monotonic clock, in parts per million.</summary>
    public long MaxDriftPpm
    {
        get => _maxDriftPpm;
        set
        {
            _maxDriftPpm = value;
            _time.DriftMs = AheadMs;
        }
    }

    /// <summary>The maximum time by which a message may be delayed or replayed.</summary>
    public long MaxMessageDelayMs
    {
        set => _time.LateMs = value;
    }

    /// <summary>How far clock drift may move cluster time ahead of real time, in milliseconds.</summary>
    private long AheadMs => MaxDriftPpm * OldestSampleMs / 1_000_000;

    /// <summary>Returns the log index up to which this watcher has observed every committed entry of the shard.</summary>
    public LogIndex CommittedTo(int shard) => _committed[shard].KnownTo;

    public ulong? StateHashAt(ShardId shard, LogIndex index) => _raft.StateAt(shard, index.Value);

    private void Ended(ObservedProcess process)
    {
        LivesEnded++;
        if (process.SlicesSeen != process.Loops.Slices && process.Findings < MaxFindingsPerProcess)
            LivesUnseen++;
    }

    /// <summary>
    /// Returns what has been observed so far of the node's current process. Returns null if the node needs no check, because it
    /// has done no work since the last check or already has too many violations.
    /// </summary>
    private ObservedProcess? ProcessOf(SimulatedNode simulated, Node node)
    {
        if (!_processes.TryGetValue(simulated.Id, out ObservedProcess? process) || process.Node != node)
        {
            if (process is not null)
                Ended(process);
            _processes[simulated.Id] = process = new ObservedProcess(node, simulated.Loops!, ViewsOf(node));
        }

        long slices = simulated.Loops!.Slices;
        if (process.SlicesSeen == slices || process.Findings >= MaxFindingsPerProcess)
            return null;
        process.SlicesSeen = slices;
        return process;
    }

    private ReplicaView[] ViewsOf(Node node) =>
        [
            .. node.Parts.Replica.Shards.Select(shard => new ReplicaView(
                node.Parts.Shared.Wal.Log(shard.Shard),
                _committed[shard.Shard.Value].Find
            )),
        ];

    private void CheckNode(SimulatedNode node)
    {
        if (node.Node is not { } running || ProcessOf(node, running) is not { } process)
            return;
        bool hasCrashed = node.Disk.Operations == node.Disk.CrashAtOperation;
        node.Disk.IsBeingInspected = true;
        try
        {
            Check(node, running, process);
        }
        catch (Exception exception)
            when (exception is StorageCorruptedException or RaftQueue.Pages.CheckpointCorruptedException
                && node.CorruptedParts != CorruptedParts.None
            )
        {
            _cluster.AddToTimeline($"could not inspect node {node.Id}: {exception.Message}");
        }
        catch (TestKit.SimulatedCrashException exception) when (hasCrashed)
        {
            // The check needed a page that is not in memory, and the disk of a dead process accepts no operation.
            _cluster.AddToTimeline($"could not inspect node {node.Id}: {exception.Message}");
        }
        catch (PropertyViolatedException violated)
        {
            _findings.Record(violated);
            process.Findings++;
            IsIncomplete = true;
        }
        finally
        {
            node.Disk.IsBeingInspected = false;
        }
    }

    private void Check(SimulatedNode simulated, Node node, ObservedProcess process)
    {
        // Only the checkpoint loop can change which checkpoint is the newest.
        long checkpointSlices = process.Loops.SlicesOf(Loop.Checkpoint);
        bool hasCheckpoint = process.CheckpointSlicesSeen != checkpointSlices || _cluster.CorruptedStates.Any;
        foreach (ShardReplica replica in node.Parts.Replica.Shards)
        {
            _cluster.CorruptedStates.Observe(simulated.Id, replica.Apply);
            Check(simulated, replica, process.Views[replica.Shard.Value]);
            if (hasCheckpoint && !_cluster.CorruptedStates.Has(simulated.Id, replica.Shard))
                Pages.CheckCheckpoint(simulated.Id, node, replica.Shard);
        }

        Disks.Check(simulated, node, hasCheckpoint);
        process.CheckpointSlicesSeen = checkpointSlices;
        _memberships.Observe(simulated.Id, node);
        _leaders.Observe(simulated, node, _cluster.Clock.MonotonicMicroseconds);
    }

    private void Check(SimulatedNode simulated, ShardReplica replica, ReplicaView view)
    {
        NodeId id = simulated.Id;
        ShardId shard = replica.Shard;
        RaftNode raft = replica.Raft;
        CommittedLog committed = _committed[shard.Value];

        // Skip a node that has just started from a checkpoint beyond the end of its log. Its stored log is about to be discarded
        // and must not be read.
        if (raft.Effects.LogRestart is not null)
            return;
        if (raft.LastIndex != view.LastIndex || raft.LastTerm != view.LastTerm)
            CheckNewEntries(simulated, replica, view);
        CheckLeader(id, raft, shard, view);
        if (raft.Role == Role.Leader && raft.Membership is not null)
            _time.CheckLeader(simulated, replica);
        Require.That(
            raft.CommitIndex >= view.CommitIndex,
            $"P10: the commit index of node {id} went back from {view.CommitIndex} to {raft.CommitIndex} in shard {shard}"
        );
        if (raft.CommitIndex > view.CommitIndex)
            RecordCommitted(id, raft, shard, view, committed);
        AppliedView applied = replica.Link.Applied;
        if (applied.Index == view.AppliedIndex)
            return;
        view.AppliedIndex = applied.Index;
        _raft.OnApplied(shard, id, applied.Index.Value, applied.StateHash);
        Upgrades.OnApplied(simulated, shard, applied.Index, applied.ClusterVersion);
        if (!_cluster.CorruptedStates.Has(id, shard))
            Pages.Applied(id, replica, applied.Index);
    }

    /// <summary>
    /// Checks that a leader was elected by a quorum and has all committed entries, and that a quorum stored each entry that it
    /// commits.
    /// </summary>
    /// <remarks>
    /// Commits are checked in any term that the node has led, even if the commit removed it from leadership. In the simulation
    /// step in which the node was elected, a commit is checked only if its entry is from the new term, because the node may have
    /// learned of an earlier commit as a follower.
    /// </remarks>
    private void CheckLeader(NodeId id, RaftNode raft, ShardId shard, ReplicaView view)
    {
        if (raft.Membership is not { } membership)
            return;
        bool hasLed = view.LeadsTerm == raft.Term;
        if (!hasLed && raft.Role != Role.Leader)
            return;
        if (!hasLed)
        {
            view.LeadsTerm = raft.Term;
            view.Memberships.Clear();
            view.Memberships.Add((raft.MembershipIndex.Value, QuorumOf(membership)));
            _raft.OnElected(shard, raft.Term.Value, id);
            _quorums.OnElected(shard, raft.Term.Value, id, view.Memberships[0].Halves);
            CheckComplete(id, shard, raft.Term, view);
        }

        if (raft.CommitIndex > view.CommitIndex && (hasLed || view.Find(raft.CommitIndex)?.Term == raft.Term))
            CheckCommitQuorum(id, raft, shard, view);
    }

    private static JointQuorum QuorumOf(MembershipRecord membership) =>
        new(
            [.. membership.Voters.Select(member => (member.Id, member.Incarnation))],
            [.. membership.Outgoing.Select(member => (member.Id, member.Incarnation))]
        );

    /// <summary>
    /// Checks that a quorum stored the entries that the leader has just committed. The check considers every membership that was
    /// in the log since the node became leader, including one that was appended and superseded within this simulation step.
    /// </summary>
    private void CheckCommitQuorum(NodeId id, RaftNode raft, ShardId shard, ReplicaView view)
    {
        long to = raft.CommitIndex.Value;
        if (view.Find(raft.CommitIndex) is { } last)
            QuorumChecker.OnCountReplicas(shard, raft.Term.Value, id, last.Index.Value, last.Term.Value);
        _quorums.OnCommit(shard, raft.Term.Value, id, raft.DurableIndex.Value, view.CommitIndex.Value, to, view.Memberships);
        while (view.Memberships.Count > 1 && view.Memberships[1].Index <= to)
            view.Memberships.RemoveAt(0);
    }

    private void CheckNewEntries(SimulatedNode simulated, ShardReplica replica, ReplicaView view) =>
        view.Update(replica.Raft.LastIndex, replica.Raft.LastTerm, (entry, before) =>
            CheckEntry(simulated, replica, view, entry, before)
        );

    private void CheckEntry(SimulatedNode simulated, ShardReplica replica, ReplicaView view, LogEntry entry, LogEntry? before)
    {
        ShardId shard = replica.Shard;
        NodeId id = simulated.Id;
        if (entry.Membership is { } membership && view.LeadsTerm == entry.Term)
            view.Memberships.Add((entry.Index.Value, QuorumOf(membership)));
        if (before is not null)
            _raft.OnLogEntry(
                shard,
                id,
                entry.Term.Value,
                entry.Index.Value,
                ReplicaView.ChecksumOf(entry),
                ReplicaView.ChecksumOf(before)
            );
        bool isNew = _committed[shard.Value].RecordSeen(entry, _cluster.Clock.WallUnixMs);
        if (isNew)
            Upgrades.OnNewEntry(entry);
        long ahead = entry.Header.TimestampMs - _cluster.Clock.WallUnixMs;
        Require.That(
            !isNew || ahead <= StampToleranceMs + AheadMs,
            $"P5: the timestamp of entry {entry.Index} of shard {shard} is {ahead} ms ahead of real time"
        );
        if (replica.Raft.Role == Role.Leader && replica.Raft.Term == entry.Term)
            _time.CheckStamp(simulated, replica, entry, before);
    }

    private void RecordCommitted(NodeId id, RaftNode raft, ShardId shard, ReplicaView view, CommittedLog committed)
    {
        for (long at = view.CommitIndex.Value + 1; at <= raft.CommitIndex.Value; at++)
        {
            // Entries before the start of the log are covered by a checkpoint.
            if (view.Find(new LogIndex(at)) is not { } entry)
                continue;
            _raft.OnCommitted(shard, id, at, ReplicaView.ChecksumOf(entry));
            committed.Add(entry, raft.Term);
        }

        view.CommitIndex = raft.CommitIndex;
    }

    /// <summary>
    /// Checks that a new leader has every committed entry (Raft's leader completeness). Because of log matching, it is enough to
    /// check the newest entry committed in an earlier term.
    /// </summary>
    private void CheckComplete(NodeId id, ShardId shard, Term term, ReplicaView view)
    {
        if (_committed[shard.Value].LastBefore(term) is not { } last)
            return;
        bool has =
            view.FirstIndex > last.Index
            || (view.Find(last.Index) is { } own && ReplicaView.ChecksumOf(own) == ReplicaView.ChecksumOf(last));
        Require.That(has, $"P10: node {id} leads term {term} of shard {shard} but lacks the committed entry {last}");
    }

    private void OnSent(NodeId from, Incarnation sender, FrameKind kind, bool urgent, ReadOnlySpan<byte> payload)
    {
        try
        {
            CheckSentMessages(from, sender, kind, urgent, payload);
        }
        catch (PropertyViolatedException violated)
        {
            // Record the violation here so that the exception does not propagate into the sending node.
            _findings.Record(violated);
        }
    }

    /// <summary>
    /// Checks that the sender has persisted the term and vote of every Raft message in a frame, and records votes and
    /// acknowledgements for the quorum checks.
    /// </summary>
    private void CheckSentMessages(NodeId from, Incarnation sender, FrameKind kind, bool urgent, ReadOnlySpan<byte> payload)
    {
        // Only votes and acknowledgements matter here, and they travel in small or high-priority (urgent) frames. Skip the other
        // frames, which carry log entries.
        if (kind != FrameKind.Raft || (!urgent && payload.Length > MaxSmallFrameBytes))
            return;
        _messages.Clear();
        Require.That(
            MessageCodec.TryDecode(payload.ToArray(), _messages),
            $"P10: node {from} sent messages that cannot be decoded"
        );
        foreach (Message message in _messages)
        {
            if (message.Kind is MessageKind.PreVote or MessageKind.PreVoteReply)
                continue;
            NodeId vote = message.Kind switch
            {
                MessageKind.VoteReply when !message.Reject => message.To,
                MessageKind.Vote => from,
                _ => NodeId.None,
            };
            _raft.OnHardState(message.Shard, sender, from, message.Term.Value, vote);
            Disks.OnMessageSent(from, sender, message.Shard, message.Term, vote);
            if (message is { Kind: MessageKind.VoteReply, Reject: false })
                _quorums.OnVote(message.Shard, message.Term.Value, message.To, from, sender);
            else if (message is { Kind: MessageKind.AppendReply, Reject: false })
                _quorums.OnAcknowledge(
                    message.Shard,
                    message.Term.Value,
                    from,
                    sender,
                    message.Index.Value,
                    DurableOf(from, message)
                );
        }
    }

    /// <summary>
    /// Returns the last log index that a message's sender has stored durably. Returns null if the sender is down or has left the
    /// message's term, because its log may have been truncated since it sent the message.
    /// </summary>
    private long? DurableOf(NodeId from, Message message) =>
        _cluster[from.Value].Node?.Parts.Replica.Shards[message.Shard.Value].Raft is { } raft && raft.Term == message.Term
            ? raft.DurableIndex.Value
            : null;

    /// <summary>What the checks last observed of a node's process. A restarted node gets a new instance.</summary>
    private sealed class ObservedProcess(Node node, ManualLoopHost loops, ReplicaView[] views)
    {
        public ManualLoopHost Loops => loops;

        public Node Node => node;

        public ReplicaView[] Views => views;

        public long SlicesSeen { get; set; } = -1;

        /// <summary>The number of iterations that the checkpoint loop had run at the last check.</summary>
        public long CheckpointSlicesSeen { get; set; } = -1;

        public int Findings { get; set; }
    }
}
