using System.Diagnostics.Metrics;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Observability;

/// <summary>Metrics about each member as this node sees it. They also cover a member that cannot be scraped.</summary>
internal static class MemberMetrics
{
    public const string Problem = "raftqueue.member.problem";

    private static readonly NodeProblem[] Reasons =
    [
        .. Enum.GetValues<NodeProblem>().Where(reason => reason != NodeProblem.None),
    ];

    /// <summary>Gets the maximum number of series of <see cref="Problem"/>, which allows for 32 node IDs.</summary>
    public static int MaxProblemSeries => 32 * Reasons.Length;

    public static void Add(Meter meter, Func<NodeStatus> status)
    {
        // The zeros are reported too, so that the average of a series is the share of time with that problem.
        meter.CreateObservableGauge(
            Problem,
            () => Members(status()).SelectMany(member => Reasons.Select(reason => Measure(member, reason))),
            null,
            "1 while the member is unhealthy for this reason."
        );
        meter.CreateObservableCounter(
            "raftqueue.peer.reconnections",
            () => Reconnections(status()),
            "{connection}",
            "Connections established with the member after the first one."
        );
    }

    private static Measurement<double> Measure(MemberStatus member, NodeProblem reason) =>
        new(member.Problem == reason ? 1 : 0, Label(member), new("reason", reason.Name()));

    private static IEnumerable<Measurement<double>> Reconnections(NodeStatus status) =>
        Members(status)
            .Where(member => member.Id != status.NodeId)
            .Select(peer => new Measurement<double>(peer.Reconnections, Label(peer)));

    private static IEnumerable<MemberStatus> Members(NodeStatus status) =>
        status.Shards.SelectMany(shard => shard.Members).DistinctBy(member => member.Id);

    // Kubernetes scrape configurations commonly use the label "node" for the machine.
    private static KeyValuePair<string, object?> Label(MemberStatus member) => new("node_id", (int)member.Id.Value);
}
