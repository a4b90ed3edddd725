using System.Text;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Tracks the cluster changes requested on this node. Each is sent repeatedly to the shard's current leader until the leader
/// reports it as done. Sweeping runs on the replica loop; all other members are thread-safe.
/// </summary>
internal sealed class ClusterChanges(NodeShared node)
{
    private const long ResendMicroseconds = 100_000;
    private const int RejectedAfterTimeouts = 3;
    private const char Separator = '\n';

    private readonly Lock _gate = new();
    private readonly List<PendingChange> _open = [];
    private ulong _last = node.FirstNumber;
    private bool _isClosed;

    /// <summary>Completes when the change is done, is rejected or times out.</summary>
    public Task<ClusterChangeResult> RequestAsync(ShardId shard, ClusterChange change)
    {
        var pending = new PendingChange(
            shard,
            change,
            node.Clock.MonotonicMicroseconds,
            new TaskCompletionSource<ClusterChangeResult>(node.CompletionOptions)
        );
        lock (_gate)
        {
            if (_isClosed)
                return Task.FromResult(ClusterChangeResult.NoLeader);
            pending.Number = ++_last;
            _open.Add(pending);
        }

        return pending.Completion.Task;
    }

    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        foreach (PendingChange pending in Open())
        {
            if (nowMicroseconds - pending.BeganAt >= TimeoutMs(loop.Shard(pending.Shard), pending.Last) * 1000)
                Complete(pending, pending.Last);
            else if (pending.Last != ClusterChangeResult.Unsupported && nowMicroseconds - pending.SentAt >= ResendMicroseconds)
                SubmitToLeader(loop, pending, nowMicroseconds);
        }
    }

    /// <summary>Handles an operator's cluster change that a peer forwarded because it considers this node the leader.</summary>
    public void OnRequest(
        NodeId peer,
        ShardReplica shard,
        ulong number,
        ClusterChange change,
        ReadOnlySpan<byte> addresses,
        long nowMicroseconds
    )
    {
        string[] parts = Encoding.UTF8.GetString(addresses).Split(Separator);
        if (parts is not [var address, var http])
            return;
        ClusterChangeResult result = ClusterChangeStep.Execute(
            shard,
            change with
            {
                Peer = address,
                Http = http,
            },
            nowMicroseconds
        );
        NodeMessageCodec.Send(node, peer, shard.Shard, NodeMessageKind.ChangeReply, number, (ulong)result);
    }

    public void OnResponse(ulong number, ClusterChangeResult result)
    {
        if (Open().Find(pending => pending.Number == number) is { } open)
            HandleResult(open, result);
    }

    /// <summary>Completes all open changes because the node has stopped.</summary>
    public void Abandon()
    {
        lock (_gate)
            _isClosed = true;
        foreach (PendingChange pending in Open())
            Complete(pending, pending.Last);
    }

    private long TimeoutMs(ShardReplica shard, ClusterChangeResult last) =>
        last switch
        {
            ClusterChangeResult.InProgress => shard.Health.RequestTimeoutMs,
            ClusterChangeResult.NoLeader => node.Options.LeaderWaitMs,
            _ => RejectedAfterTimeouts * node.Options.ElectionTimeoutMs,
        };

    private List<PendingChange> Open()
    {
        lock (_gate)
            return [.. _open];
    }

    private void SubmitToLeader(ReplicaLoop loop, PendingChange pending, long nowMicroseconds)
    {
        pending.SentAt = nowMicroseconds;
        ShardReplica shard = loop.Shard(pending.Shard);
        NodeId leader = shard.Raft.Leader;
        if (leader.IsNone)
            return;
        pending.UnrejectedAttempts++;
        if (leader == node.Self)
            HandleResult(pending, ClusterChangeStep.Execute(shard, pending.Change, nowMicroseconds));
        else
            Send(leader, pending);
    }

    private void Send(NodeId leader, PendingChange pending)
    {
        ClusterChange change = pending.Change;
        using var buffer = new PooledBuffer();
        NodeMessageCodec.Write(
            buffer,
            NodeMessageKind.Change,
            pending.Number,
            (ulong)change.Kind,
            (ulong)change.Node.Value,
            change.ClusterVersion
        );
        buffer.Write(Encoding.UTF8.GetBytes($"{change.Peer}{Separator}{change.Http}"));
        NodeMessageCodec.EndData(buffer);
        node.Network.Send(leader, FrameKind.Forward, pending.Shard, urgent: true, buffer.WrittenSpan);
    }

    private void HandleResult(PendingChange pending, ClusterChangeResult result)
    {
        // If a removal was in progress and the node is now reported as not a member, the removal has succeeded.
        if (
            result == ClusterChangeResult.NotAMember
            && pending is { Change.Kind: ClusterChangeKind.Remove, Last: ClusterChangeResult.InProgress }
        )
            result = ClusterChangeResult.Done;
        if (result is not (ClusterChangeResult.Done or ClusterChangeResult.InProgress))
            pending.UnrejectedAttempts--;
        // A change that was in progress may still take effect without its leader, so it must not be reported as not applied.
        if (result == ClusterChangeResult.NoLeader && pending.Last == ClusterChangeResult.InProgress)
            return;
        pending.Last = result;
        // A newly elected leader may not have heard from its followers yet, so these rejections are final only if they persist.
        bool mayChange =
            result
            is ClusterChangeResult.InProgress
                or ClusterChangeResult.NoLeader
                or ClusterChangeResult.CannotLead
                or ClusterChangeResult.NoMajority;
        // An upgrade is not resent after a rejection, but the attempts that are still in flight may be accepted.
        if (!mayChange && (result != ClusterChangeResult.Unsupported || pending.UnrejectedAttempts == 0))
            Complete(pending, result);
    }

    private void Complete(PendingChange pending, ClusterChangeResult result)
    {
        lock (_gate)
            _open.Remove(pending);
        // An attempt without a response may have taken effect. An upgrade cannot be undone, so its rejection must be certain.
        bool mustBeCertain = result == ClusterChangeResult.NoLeader || pending.Change.Kind == ClusterChangeKind.Upgrade;
        if (result != ClusterChangeResult.Done && mustBeCertain && pending.UnrejectedAttempts > 0)
            result = ClusterChangeResult.InProgress;
        pending.Completion.TrySetResult(result);
    }

    private sealed record PendingChange(
        ShardId Shard,
        ClusterChange Change,
        long BeganAt,
        TaskCompletionSource<ClusterChangeResult> Completion
    )
    {
        public ulong Number { get; set; }

        public long SentAt { get; set; } = long.MinValue / 2;

        /// <summary>How often the change was submitted and either accepted or not answered, so that it may take effect.</summary>
        public int UnrejectedAttempts { get; set; }

        /// <summary>The most recent response from a leader.</summary>
        public ClusterChangeResult Last { get; set; } = ClusterChangeResult.NoLeader;
    }
}
