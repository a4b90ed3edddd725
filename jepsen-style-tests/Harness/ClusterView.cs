namespace RaftQueue.Harness;

/// <summary>One node's view of the cluster.</summary>
/// <param name="Leader">The leader's id; 0 if the node knows no leader.</param>
/// <param name="Term">The node's current term.</param>
/// <param name="IsCaughtUp">Whether this node is the leader and every member has its complete log.</param>
internal readonly record struct ClusterView(int Leader, long Term, bool IsCaughtUp);
