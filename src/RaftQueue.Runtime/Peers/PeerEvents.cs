using RaftQueue.Consensus;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Converts network events into inputs for the replica loop, decoding frames on the network's threads.
/// <paramref name="onFailure"/> is called with the reason if the node must stop.
/// </summary>
internal sealed class PeerEvents(NodeShared node, ReplicaLoop replica, Action<Exception> onFailure) : IPeerHandler
{
    private const long RepeatMicroseconds = 30_000_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, long> _rejections = new(StringComparer.Ordinal);
    private readonly UnreachablePeerLog _unreachable = new(node.Log, node.Clock);

    public void Connected(NodeId peer, Handshake theirs)
    {
        node.Log.Info(
            $"node {peer} is connected, version {theirs.ReleaseVersion}, incarnation {theirs.Incarnation}"
                + (theirs.Blank ? ", blank" : "")
        );
        LogDifferentTimeouts(theirs);
        _unreachable.Connected(peer);
        replica.Post(now =>
        {
            replica.Peers.Connected(peer, theirs);
            replica.Configuration.Connected(peer);
            replica.Identity.Connected(peer);
            foreach (ShardReplica shard in replica.Shards)
            {
                shard.Raft.ConnectionOpened(peer, now / 1000, theirs.HeartbeatMs, theirs.ElectionTimeoutMs);
                shard.Router.Reconnected(peer, now);
                shard.SkipsCheckpoint.Add(peer);
            }

            replica.NoticeIncarnation(peer, theirs, now);
        });
    }

    public void Disconnected(NodeId peer, bool orderly)
    {
        node.Log.Info($"node {peer} is disconnected{(orderly ? ", orderly" : "")}");
        replica.Post(now =>
        {
            replica.Peers.Disconnected(peer);
            replica.MembershipChanged();
            replica.Bootstrap.RemovePeer(peer);
            replica.Health.RemovePeer(peer);
            foreach (ShardReplica shard in replica.Shards)
                shard.ConnectionLost(peer, now);
        });
    }

    public void Rejected(NodeId? peer, string reason)
    {
        if (ShouldLog(reason))
            node.Log.Warning($"connection with node {peer?.ToString() ?? "unknown"} refused: {reason}");
    }

    public void OtherClusterFound(Handshake theirs) =>
        replica.Post(now => replica.Identity.OtherClusterFound(theirs, now / 1000));

    public void DialFailed(NodeId peer, string address, string reason)
    {
        // A removed node is still dialed if the Members setting lists it, but its absence is not a problem.
        if (replica.Shards.Any(shard => shard.Link.View.Membership is not { } members || members.Find(peer) is not null))
            _unreachable.DialFailed(peer, address, reason);
    }

    public void Probed(NodeId peer, string address, string? failure) =>
        replica.Post(now => replica.Configuration.Probes.Record(peer, address, failure, now / 1000));

    public void UnknownPeerDialed(Handshake theirs) =>
        replica.Post(_ =>
        {
            if (replica.Peers.TryAdmit(theirs))
                replica.MembershipChanged();
        });

    public void AlreadyRunning(NodeId which, string reason)
    {
        if (ShouldLog(reason))
            node.Log.Error(reason);
        if (which == node.Self)
            onFailure(new NodeStartException(reason));
    }

    public void Received(NodeId peer, FrameKind kind, ShardId shard, ReadOnlyMemory<byte> payload)
    {
        switch (kind)
        {
            case FrameKind.Raft:
                var messages = new List<Message>();
                if (MessageCodec.TryDecode(payload, messages, out MessageKind? skipped))
                    replica.PostInBatch(now => Step(peer, messages, now));
                else
                    LogIgnored(peer, "a malformed consensus frame");
                if (skipped is { } unknown)
                    LogIgnored(peer, $"a consensus message of unknown kind {(byte)unknown}");
                break;
            case FrameKind.Forward:
                replica.PostInBatch(now => HandleForward(peer, shard, payload, now));
                break;
            case FrameKind.BootstrapResponse:
                if (BootstrapResponse.TryDecode(payload, out BootstrapResponse? response))
                    replica.Post(_ => replica.Bootstrap.OnResponse(peer, response));
                break;
        }
    }

    public void UnknownFrameIgnored(NodeId peer, FrameKind kind) => LogIgnored(peer, $"a frame of unknown kind {(byte)kind}");

    public void EndOfBatch() => replica.EndOfBatch();

    public BootstrapResponse RespondToBootstrap() => replica.Bootstrap.CreateResponse();

    public Handshake OurHandshake(NodeId target)
    {
        NodeOptions options = node.Options;
        return new Handshake
        {
            ClusterId = options.ClusterId,
            MaxClusterVersion = options.MaxClusterVersion,
            Shards = options.Shards,
            Durability = options.Durability == Durability.QuorumFsync ? "quorum-fsync" : "quorum-memory",
            HeartbeatMs = options.HeartbeatMs,
            ElectionTimeoutMs = options.ElectionTimeoutMs,
            Node = node.Self,
            Incarnation = node.Incarnation,
            Process = node.Process,
            Target = target,
            Blank = !replica.IsListedAsMember,
            FoundingId = replica.Identity.FoundingId,
            ListsTarget = replica.Shards[0].Link.View.Membership?.Find(target) is not null,
            HttpAddress = options.HttpAdvertised,
            PeerAddress = options.PeerAdvertised,
        };
    }

    /// <summary>Passes a peer's messages to Raft. Runs on the replica loop.</summary>
    private void Step(NodeId peer, List<Message> messages, long nowMicroseconds)
    {
        // Drop the messages if the peer's connection has closed since they arrived. Raft tolerates lost messages.
        if (replica.Peers.HandshakeOf(peer) is not { } handshake)
            return;
        foreach (Message message in messages)
        {
            if (message.From != peer || message.Shard.Value >= replica.Shards.Count)
                continue;
            ShardReplica shard = replica.Shard(message.Shard);
            if (replica.Identity.Ignores(shard.Raft, peer))
                continue;
            message.FromIncarnation = handshake.Incarnation;
            if (message.WallUnixMs != 0)
                shard.Clock.Observe(peer, message.WallUnixMs);
            replica.Bootstrap.DetectRunningCluster(shard, message);
            shard.Raft.Step(message, nowMicroseconds / 1000);
        }
    }

    private void HandleForward(NodeId peer, ShardId shard, ReadOnlyMemory<byte> payload, long nowMicroseconds)
    {
        if (!NodeMessage.TryHandle(replica, peer, shard, payload, nowMicroseconds))
            LogIgnored(peer, $"an unknown or malformed message of kind {(payload.IsEmpty ? 0 : payload.Span[0])}");
    }

    private void LogIgnored(NodeId peer, string what)
    {
        string message = $"ignored {what} from node {peer}, which may run a newer release";
        if (ShouldLog(message))
            node.Log.Warning(message);
    }

    private void LogDifferentTimeouts(Handshake theirs)
    {
        NodeOptions own = node.Options;
        if (theirs.HeartbeatMs == own.HeartbeatMs && theirs.ElectionTimeoutMs == own.ElectionTimeoutMs)
            return;
        node.Log.Warning(
            $"HeartbeatMs and ElectionTimeoutMs are {own.HeartbeatMs} and {own.ElectionTimeoutMs} here, "
                + $"and {theirs.HeartbeatMs} and {theirs.ElectionTimeoutMs} on node {theirs.Node}"
        );
    }

    /// <summary>Returns false if the same message was logged within the last 30 seconds.</summary>
    private bool ShouldLog(string reason)
    {
        lock (_gate)
        {
            long now = node.Clock.MonotonicMicroseconds;
            if (_rejections.TryGetValue(reason, out long last) && now - last < RepeatMicroseconds)
                return false;
            if (_rejections.Count > 1000)
                _rejections.Clear();
            _rejections[reason] = now;
            return true;
        }
    }
}
