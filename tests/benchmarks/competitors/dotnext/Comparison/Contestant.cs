using RaftQueue.Harness;
using RaftQueue.PeerOnDotNext.Node;

namespace RaftQueue.PeerOnDotNext.Comparison;

/// <summary>One of the two systems under comparison.</summary>
/// <param name="Name">The name in the table.</param>
/// <param name="NewCluster">Creates a cluster whose nodes are not started yet.</param>
internal sealed record Contestant(string Name, Func<ClusterPlan, Cluster> NewCluster)
{
    private const int ElectionMs = 150; // the value that DotNext recommends
    private const int SlowElectionMs = 4_000;

    /// <summary>Returns RaftQueue as shipped, with its default settings.</summary>
    public static Contestant OnRaftQueue(string program) =>
        new("RaftQueue", plan => new Cluster(program, plan.Directory, plan.Endpoints, settings: ""));

    /// <summary>Returns RaftQueue's job store running on DotNext's Raft implementation.</summary>
    /// <param name="name">The name in the results table.</param>
    /// <param name="unmodified">
    /// Whether to omit <see cref="FlushedLog"/>, which makes followers flush entries before acknowledging them.
    /// </param>
    public static Contestant OnDotNext(string name, bool unmodified) => new(name, plan =>
        {
            Directory.CreateDirectory(plan.Directory);
            return new Cluster([.. Enumerable.Range(1, plan.Nodes).Select(id => new DotNextNode(plan, id, unmodified))]);
        });

    /// <summary>A DotNext cluster node, which runs as a child process of this same executable.</summary>
    private sealed class DotNextNode(ClusterPlan plan, int id, bool unmodified)
        : ProcessNode(Environment.ProcessPath!, plan.Directory, id, plan.Endpoints, settings: "")
    {
        protected override IReadOnlyList<string> Command()
        {
            int electionMs = plan.ElectionMs ?? (plan.SlowHeartbeats ? SlowElectionMs : ElectionMs);
            var settings = new PeerSettings(
                DataDirectory,
                Id,
                plan.Nodes,
                plan.Endpoints[0].HttpPort,
                plan.Endpoints[0].PeerPort,
                electionMs,
                plan.SlowHeartbeats ? 0.9 : 0.5,
                plan.SnapshotEvery,
                plan.SnapshotPaddingMiB,
                plan.RequestTimeoutMs ?? electionMs,
                unmodified
            );
            return [Environment.ProcessPath!, "node", .. settings.ToArguments()];
        }
    }
}
