using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Confirms the linearizable reads of one shard with the ReadIndex protocol (Raft thesis 6.4). All waiting reads share one
/// heartbeat round, which a follower requests from the leader. Owned by the replica loop.
/// </summary>
internal sealed class ReadRounds(ShardReplica replica, NodeShared node)
{
    private const long ResendMicroseconds = 500_000;
    private const long RetryMicroseconds = 20_000;

    private readonly Dictionary<ulong, ReadBatch> _local = [];
    private readonly Dictionary<ulong, (NodeId From, ulong Batch)> _remote = [];
    private List<PendingRead> _collecting = [];

    // The id of the latest confirmation round. Ids never repeat across restarts, because the leader may respond late to a round
    // from an earlier process.
    private ulong _lastContext = node.FirstNumber;
    private long _notBefore;
    private ulong _clockContext;

    public void Add(PendingRead read)
    {
        bool isStalled = replica.Health.RejectionReason == NotAppliedReason.Stalled;
        if (!isStalled || !read.TryGiveUp(ReadOutcome.Behind(replica.Shard)))
            _collecting.Add(read);
    }

    public bool IsIdle => _collecting.Count == 0 && _local.Count == 0;

    /// <summary>
    /// Asks the leader, which may be this node, for one read index that covers all reads added since the last request.
    /// </summary>
    public void Flush(long nowMicroseconds)
    {
        if (_collecting.Count == 0 || nowMicroseconds < _notBefore)
            return;
        NodeId leader = replica.Raft.Leader;
        if (leader.IsNone || replica.CannotServe)
            return;
        ulong context = ++_lastContext;
        if (leader != node.Self && !NodeMessageCodec.Send(node, leader, replica.Shard, NodeMessageKind.ReadIndex, context))
            return;
        _local.Add(context, new ReadBatch(_collecting, nowMicroseconds));
        _collecting = [];
        _notBefore = 0;
        if (leader == node.Self)
            replica.Raft.RequestRead(context, nowMicroseconds / 1000);
    }

    /// <summary>
    /// As the leader, starts a heartbeat round in order to get fresh wall clock samples from a majority: every response to the
    /// round is sent after this call.
    /// </summary>
    public void SampleClocks(long nowMicroseconds)
    {
        if (_clockContext != 0)
            return;
        _clockContext = ++_lastContext;
        replica.Raft.RequestRead(_clockContext, nowMicroseconds / 1000);
    }

    /// <summary>
    /// Handles a follower's request for a read index by starting a heartbeat round, or rejects it if this node cannot serve as
    /// the leader.
    /// </summary>
    public void OnRequest(NodeId from, ulong batch, long nowMicroseconds)
    {
        if (replica.Raft.Role != Role.Leader || replica.CannotServe)
        {
            Reply(from, batch, granted: false, default);
            return;
        }

        ulong context = ++_lastContext;
        _remote.Add(context, (from, batch));
        replica.Raft.RequestRead(context, nowMicroseconds / 1000);
    }

    /// <summary>
    /// Handles Raft's decision on a read index request that this node started as the leader, whether for its own reads, for a
    /// follower's, or to sample the voters' clocks.
    /// </summary>
    public void Decided(in ReadResult result, long nowMicroseconds)
    {
        if (result.Context == _clockContext)
        {
            _clockContext = 0;
            if (result.Granted)
                replica.Clock.OnMajoritySampled(replica.Raft.Membership!.Voters);
            return;
        }

        if (_remote.Remove(result.Context, out (NodeId From, ulong Batch) requester))
        {
            Reply(requester.From, requester.Batch, result.Granted, result.Index);
            return;
        }

        OnResponse(result.Context, result.Granted, result.Index, nowMicroseconds);
    }

    /// <summary>
    /// Handles the response of the leader, which may be this node, to a read index request. The reads then wait for that index to
    /// be applied, or are retried if the request was rejected.
    /// </summary>
    public void OnResponse(ulong context, bool granted, LogIndex index, long nowMicroseconds)
    {
        if (!_local.Remove(context, out ReadBatch? batch))
            return;
        if (granted)
        {
            replica.Apply.AddReads(batch.Reads, index);
            return;
        }

        _collecting.AddRange(batch.Reads);
        _notBefore = nowMicroseconds + RetryMicroseconds;
    }

    /// <summary>Drops a disconnected peer's read index requests, because it may reuse their ids after a restart.</summary>
    public void RemovePeer(NodeId peer)
    {
        foreach ((ulong context, (NodeId from, _)) in _remote)
        {
            if (from == peer)
                _remote.Remove(context);
        }
    }

    /// <summary>
    /// Requeues the reads that are waiting for a leadership confirmation already in flight, which will get no response after a
    /// change of leader or term.
    /// </summary>
    public void LeaderChanged()
    {
        foreach (ReadBatch batch in _local.Values)
            _collecting.AddRange(batch.Reads);
        _local.Clear();
        _remote.Clear();
        _clockContext = 0;
        _notBefore = 0;
    }

    /// <summary>
    /// Fails linearizable reads that have waited too long for the leader, and retries read index requests whose response appears
    /// to be lost.
    /// </summary>
    public void Expire(long nowMicroseconds)
    {
        NodeId leader = replica.Raft.Leader;
        foreach ((ulong context, ReadBatch batch) in _local)
        {
            if (leader.IsNone || nowMicroseconds - batch.SentMicroseconds > replica.Health.RequestTimeoutMs * 1000)
            {
                _local.Remove(context);
                _collecting.AddRange(batch.Reads);
            }
            else if (leader != node.Self && nowMicroseconds - batch.LastSentMicroseconds > ResendMicroseconds)
            {
                // The copy has the same id, so a response that is merely slow still counts. Every copy was sent after the reads
                // arrived, so any response confirms them.
                batch.LastSentMicroseconds = nowMicroseconds;
                NodeMessageCodec.Send(node, leader, replica.Shard, NodeMessageKind.ReadIndex, context);
            }
        }

        bool hasWaited = replica.Health.RejectionReason == NotAppliedReason.NoLeader;
        long limit = nowMicroseconds - (hasWaited ? 0 : replica.Health.LeaderWaitMs * 1000L);
        for (int i = _collecting.Count - 1; i >= 0; i--)
        {
            if (_collecting[i].ArrivedMicroseconds > limit)
                continue;
            _collecting[i].Undecided();
            _collecting.RemoveAt(i);
        }
    }

    /// <summary>Completes all reads without a result because the node is stopping.</summary>
    public void Abandon()
    {
        LeaderChanged();
        foreach (PendingRead read in _collecting)
            read.Undecided();
        _collecting.Clear();
    }

    private void Reply(NodeId to, ulong batch, bool granted, LogIndex index) =>
        NodeMessageCodec.Send(
            node,
            to,
            replica.Shard,
            NodeMessageKind.ReadIndexReply,
            batch,
            granted ? 1ul : 0,
            (ulong)index.Value
        );
}
