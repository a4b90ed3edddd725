using System.Globalization;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Compares cluster time with this node's wall clock. Cluster time never moves back, so it stays ahead after a majority's clocks
/// were. Leaders send their time with their health reports, and each node shares its verdict in its
/// <see cref="ConfigurationReport"/>. Runs on the replica loop.
/// </summary>
internal sealed class ClockWatch(NodeShared node)
{
    private const long MaxOffsetMs = 60_000;
    private const string ReportName = "cluster time";
    private const string Ahead = "ahead of";
    private const string Behind = "behind";

    private long _offsetMs;

    /// <summary>How far cluster time was ahead of this node's clock when a leader was last known. Thread-safe.</summary>
    public long OffsetMs => Volatile.Read(ref _offsetMs);

    /// <summary>Returns the latest cluster time of the shards that this node leads, or null if it leads none.</summary>
    public static long? LeaderTimeMs(ReplicaLoop loop) =>
        loop.Shards.Where(static shard => shard.Raft.LeaderReady).Max(static shard => (long?)shard.NextStampMs());

    /// <summary>Measures the offset, and adds it to the report if it is too large. The furthest shard counts.</summary>
    public void AddTo(Dictionary<string, string> report, ReplicaLoop loop)
    {
        long? offsetMs = loop
            .Shards.Select(shard =>
                shard.Raft.Leader == node.Self
                    ? LeaderTimeMs(loop) - node.Clock.WallUnixMs
                    : loop.Health.TimeOffsetMsOf(shard.Raft.Leader)
            )
            .MaxBy(static ms => ms is { } known ? Math.Abs(known) : -1);
        Volatile.Write(ref _offsetMs, offsetMs ?? _offsetMs);
        if (Math.Abs(_offsetMs) > MaxOffsetMs)
            report[ReportName] = _offsetMs > 0 ? Ahead : Behind;
    }

    /// <summary>Returns a warning for each direction in which members have reported an offset.</summary>
    public IEnumerable<ClusterWarning> Warnings(MemberInfo[] running, Func<MemberInfo, string, string?> valueAt) =>
        running
            .GroupBy(member => valueAt(member, ReportName), static member => member.Id, StringComparer.Ordinal)
            .Where(static group => group.Key is Ahead or Behind)
            .Select(group => Describe(group.Key!, [.. group]));

    /// <summary>The message identifies a warning, so the changing figure is part of the advice.</summary>
    private ClusterWarning Describe(string direction, NodeId[] nodes) =>
        new(
            "clock_differs",
            nodes is [var only] ? only : NodeId.None,
            $"Cluster time is over a minute {direction} the clock of node {string.Join(", node ", nodes)}.",
            string.Create(
                CultureInfo.InvariantCulture,
                $"Cluster time is {DateTimeOffset.FromUnixTimeMilliseconds(ClusterTimeMs):yyyy-MM-dd HH:mm:ss} UTC, and "
                    + $"decides when jobs are due. Follow \"Cluster time is wrong\" in the runbooks."
            )
        );

    private long ClusterTimeMs => Math.Clamp(node.Clock.WallUnixMs + _offsetMs, 0, Jobs.JobLimits.MaxTimeMs);
}
