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
    private const long AskMicroseconds = 100_000;
    private const int RefusedAfterTimeouts = 3;
    private const char Between = '\n';

    private readonly Lock _gate = new();
    private readonly List<Wish> _open = [];
    private ulong _last = node.FirstNumber;
    private bool _isClosed;

    /// <summary>Completes when the change is done, is rejected or times out.</summary>
    public Task<ClusterChangeResult> AskAsync(ShardId shard, ClusterChange change)
    {
        var wish = new Wish(shard, change, node.Clock.MonotonicMicroseconds, new TaskCompletionSource<ClusterChangeResult>(node.CompletionOptions));
        lock (_gate)
        {
            if (_isClosed) return Task.FromResult(ClusterChangeResult.NoLeader);
            wish.Number = ++_last;
            _open.Add(wish);
        }

        return wish.Answer.Task;
    }

    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        foreach (Wish wish in Open())
        {
            if (nowMicroseconds - wish.BeganAt >= PatienceMs(wish.Last) * 1000) End(wish, wish.Last);
            else if (nowMicroseconds - wish.SentAt >= AskMicroseconds) Ask(loop, wish, nowMicroseconds);
        }
    }

    /// <summary>Handles a change from a peer that considers this node the leader.</summary>
    public void Asked(NodeId peer, ShardReplica shard, ulong number, ClusterChangeKind kind, NodeId about, ReadOnlySpan<byte> addresses, long nowMicroseconds)
    {
        string[] texts = Encoding.UTF8.GetString(addresses).Split(Between);
        if (texts is not [var address, var http]) return;
        ClusterChangeResult result = ClusterChangeStep.Take(shard, new ClusterChange(kind, about) { Peer = address, Http = http }, nowMicroseconds);
        NodeMessageCodec.Send(node, peer, shard.Shard, NodeMessageKind.ChangeReply, number, (ulong)result);
    }

    /// <summary>Handles a remote leader's response.</summary>
    public void Answered(ulong number, ClusterChangeResult result)
    {
        if (Open().Find(wish => wish.Number == number) is { } open) Take(open, result);
    }

    /// <summary>Completes all open changes because the node has stopped.</summary>
    public void Abandon()
    {
        lock (_gate) _isClosed = true;
        foreach (Wish wish in Open()) End(wish, wish.Last);
    }

    private long PatienceMs(ClusterChangeResult last) => last switch
    {
        ClusterChangeResult.UnderWay => node.Options.RequestTimeoutMs,
        ClusterChangeResult.NoLeader => node.Options.LeaderWaitMs,
        _ => RefusedAfterTimeouts * node.Options.ElectionTimeoutMs,
    };

    private List<Wish> Open()
    {
        lock (_gate) return [.. _open];
    }

    private void Ask(ReplicaLoop loop, Wish wish, long nowMicroseconds)
    {
        wish.SentAt = nowMicroseconds;
        ShardReplica shard = loop.Shard(wish.Shard);
        NodeId leader = shard.Raft.Leader;
        if (leader == node.Self) Take(wish, ClusterChangeStep.Take(shard, wish.Change, nowMicroseconds));
        else if (!leader.IsNone) Send(leader, wish);
    }

    private void Send(NodeId leader, Wish wish)
    {
        ClusterChange change = wish.Change;
        using var buffer = new PooledBuffer();
        NodeMessageCodec.Write(buffer, NodeMessageKind.Change, wish.Number, (ulong)change.Kind, (ulong)change.Node.Value);
        buffer.Write(Encoding.UTF8.GetBytes($"{change.Peer}{Between}{change.Http}"));
        node.Network.Send(leader, FrameKind.Forward, wish.Shard, urgent: true, buffer.WrittenSpan);
    }

    private void Take(Wish wish, ClusterChangeResult result)
    {
        // A leader has removed the node since the previous attempt.
        if (result == ClusterChangeResult.NotAMember && wish is { Change.Kind: ClusterChangeKind.Remove, Last: ClusterChangeResult.UnderWay }) result = ClusterChangeResult.Done;
        wish.Last = result;
        // A newly elected leader may not have heard from its followers yet, so these rejections are final only if they persist.
        bool mayChange = result is ClusterChangeResult.UnderWay or ClusterChangeResult.NoLeader or ClusterChangeResult.CannotLead or ClusterChangeResult.NoMajority;
        if (!mayChange) End(wish, result);
    }

    private void End(Wish wish, ClusterChangeResult result)
    {
        lock (_gate) _open.Remove(wish);
        wish.Answer.TrySetResult(result);
    }

    private sealed record Wish(ShardId Shard, ClusterChange Change, long BeganAt, TaskCompletionSource<ClusterChangeResult> Answer)
    {
        public ulong Number { get; set; }

        public long SentAt { get; set; } = long.MinValue / 2;

        /// <summary>The most recent response from a leader.</summary>
        public ClusterChangeResult Last { get; set; } = ClusterChangeResult.NoLeader;
    }
}
