using System.Buffers.Binary;
using System.Collections.Concurrent;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Exchanges each node's problem and applied indexes with all peers, so that any node can name a member that is not ready and can
/// compare its own progress with theirs. Logs the problems that last. Runs on the replica loop unless noted otherwise.
/// </summary>
internal sealed class HealthReports(NodeShared node)
{
    private const long IntervalMs = 500;
    private const long SilentMs = 3_000;

    /// <summary>Shorter problems are not logged, because every election and restart causes some.</summary>
    private const long LogAfterMs = 2_000;

    private readonly ConcurrentDictionary<NodeId, Report> _reports = new();
    private readonly Dictionary<NodeId, (long SinceMs, NodeProblem Logged)> _unready = [];
    private (NodeProblem Problem, bool IsShortOfCpu, long AtMs) _sent;

    /// <summary>Whether a connected peer has recently reported that it lacks CPU time. Thread-safe.</summary>
    public bool IsPeerShortOfCpu => _reports.Any(each => each.Value.IsShortOfCpu && !IsOutdated(each.Value));

    /// <summary>
    /// Returns this node's problem. If the shards have several, the higher value is the likelier cause. Thread-safe.
    /// </summary>
    public static NodeProblem OwnProblem(ReplicaLoop loop) =>
        loop.Stopping is not null ? NodeProblem.Stopping
        : loop.Identity.IsStray ? NodeProblem.Stray
        : (NodeProblem)loop.Shards.Max(static shard => (int)shard.Link.Problem);

    /// <summary>Returns a connected peer's problem, or <c>None</c> if it has sent no report. Thread-safe.</summary>
    public NodeProblem ProblemOf(NodeId peer) =>
        !_reports.TryGetValue(peer, out Report? report) ? NodeProblem.None
        : IsOutdated(report) ? NodeProblem.Silent
        : report.Problem;

    /// <summary>Returns whether a connected peer has reported that its disk is full. Thread-safe.</summary>
    public bool IsDiskFull(NodeId peer) => _reports.GetValueOrDefault(peer) is { IsDiskFull: true };

    /// <summary>
    /// Returns how far a leading peer's cluster time was ahead of this node's clock at its last report, or null.
    /// </summary>
    public long? TimeOffsetMsOf(NodeId peer) => _reports.GetValueOrDefault(peer)?.TimeOffsetMs;

    /// <summary>Returns the applied index that a connected peer last reported, or null.</summary>
    public LogIndex? AppliedIndexOf(NodeId peer, ShardId shard) => _reports.GetValueOrDefault(peer)?.Applied[shard.Value];

    /// <summary>Returns the highest applied index that a connected peer has reported, or null.</summary>
    public LogIndex? MaxAppliedIndex(ShardId shard)
    {
        LogIndex? max = null;
        foreach ((_, Report report) in _reports)
            max = LogIndex.Max(max ?? LogIndex.Zero, report.Applied[shard.Value]);
        return max;
    }

    /// <summary>Records a peer's report. Returns false if the report is malformed.</summary>
    public bool TryReceive(NodeId peer, ulong[] numbers, ReadOnlySpan<byte> indexes, long nowMicroseconds)
    {
        if (indexes.Length < node.Options.Shards * sizeof(long))
            return false;
        // A problem that only a newer release knows still means that the peer is not ready.
        NodeProblem problem = numbers[0] is <= (ulong)NodeProblem.Stopping or (ulong)NodeProblem.Stray
            ? (NodeProblem)numbers[0]
            : NodeProblem.Behind;
        var applied = new LogIndex[node.Options.Shards];
        for (int shard = 0; shard < applied.Length; shard++)
            applied[shard] = new LogIndex(BinaryPrimitives.ReadInt64LittleEndian(indexes[(shard * sizeof(long))..]));
        long? offsetMs = numbers is [_, _, > 0 and <= long.MaxValue and var timeMs, ..]
            ? (long)timeMs - node.Clock.WallUnixMs
            : null;
        _reports[peer] = new Report(problem, IsDiskFull: numbers is [_, 1, ..], offsetMs, applied, nowMicroseconds / 1000)
        {
            IsShortOfCpu = numbers is [_, _, _, 1, ..],
        };
        return true;
    }

    public void RemovePeer(NodeId peer)
    {
        _reports.TryRemove(peer, out _);
        _unready.Remove(peer);
    }

    public void Sweep(ReplicaLoop loop, long nowMicroseconds)
    {
        long nowMs = nowMicroseconds / 1000;
        NodeProblem problem = OwnProblem(loop);
        bool isShortOfCpu = node.IsShortOfCpu;
        if (problem == _sent.Problem && isShortOfCpu == _sent.IsShortOfCpu && nowMs - _sent.AtMs < IntervalMs)
            return;
        _sent = (problem, isShortOfCpu, nowMs);
        Log(node.Self, problem, nowMs);
        using var report = new PooledBuffer();
        ulong timeMs = (ulong)(ClockWatch.LeaderTimeMs(loop) ?? 0);
        NodeMessageCodec.Write(
            report,
            NodeMessageKind.Health,
            (ulong)problem,
            node.IsDiskFull ? 1UL : 0UL,
            timeMs,
            isShortOfCpu ? 1UL : 0UL
        );
        foreach (ShardReplica shard in loop.Shards)
        {
            BinaryPrimitives.WriteInt64LittleEndian(report.GetSpan(sizeof(long)), shard.Link.AppliedIndex.Value);
            report.Advance(sizeof(long));
        }

        NodeMessageCodec.EndData(report);
        foreach (NodeId peer in loop.Peers.ConnectedPeers())
        {
            node.Network.Send(peer, FrameKind.Forward, default, urgent: true, report.WrittenSpan);
            Log(peer, ProblemOf(peer), nowMs);
        }
    }

    private void Log(NodeId id, NodeProblem problem, long nowMs)
    {
        if (problem == NodeProblem.None)
        {
            if (_unready.Remove(id, out (long SinceMs, NodeProblem Logged) ended) && ended.Logged != NodeProblem.None)
                node.Log.Info($"{NameOf(id)} is ready after {(nowMs - ended.SinceMs) / 1000} s");
            return;
        }

        _unready.TryAdd(id, (nowMs, NodeProblem.None));
        (long sinceMs, NodeProblem logged) = _unready[id];
        bool hasLasted = problem is NodeProblem.DiskStalled or NodeProblem.ApplyStalled || nowMs - sinceMs >= LogAfterMs;
        if (!hasLasted || problem == logged || problem == NodeProblem.Stopping)
            return;
        // Without peers, these only mean that the node is still writing its vote or replaying its log.
        if (node.Options.IsOnlyCopy && problem is NodeProblem.NoLeader or NodeProblem.Behind)
            return;
        _unready[id] = (sinceMs, problem);
        node.Log.Warning($"{NameOf(id)} is not ready: {problem.Describe()}");
    }

    private bool IsOutdated(Report report) => (node.Clock.MonotonicMicroseconds / 1000) - report.AtMs > SilentMs;

    private string NameOf(NodeId id) => id == node.Self ? $"node {id} (this node)" : $"node {id}";

    private sealed record Report(NodeProblem Problem, bool IsDiskFull, long? TimeOffsetMs, LogIndex[] Applied, long AtMs)
    {
        public bool IsShortOfCpu { get; init; }
    }
}
