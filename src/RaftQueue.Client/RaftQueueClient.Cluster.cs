using System.Globalization;

namespace RaftQueue.Client;

public sealed partial class RaftQueueClient
{
    /// <summary>Completes when a node reports that it is ready to serve requests. Requires no role.</summary>
    internal Task CheckReadyAsync(CancellationToken cancellationToken) =>
        _api.SendAsync(new ApiRequest(HttpMethod.Get, "healthz/ready"), cancellationToken);

    /// <summary>Transfers leadership to a node, and completes when that node is the leader.</summary>
    /// <param name="node">The node id.</param>
    /// <param name="shard">The shard to transfer, or null for all shards.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    /// <exception cref="RaftQueueException">
    /// The node cannot become the leader now (<c>wrong_state</c>) or does not exist (<c>invalid_request</c>).
    /// </exception>
    public Task TransferLeadershipAsync(int node, int? shard = null, CancellationToken cancellationToken = default) =>
        _api.SendAsync(
            Post("v1/cluster/leader", new LeaderRequest(node, shard), ClientJson.Default.LeaderRequest, key: null),
            cancellationToken
        );

    /// <summary>
    /// Adds a node to the cluster. The node joins as a learner and is promoted to a voter once it has caught up (see
    /// <see cref="ClusterMember.Role"/>). Start the node with the <c>Join</c> setting, either before or after this call.
    /// </summary>
    /// <param name="node">The id of the new node, which must be unique in the cluster.</param>
    /// <param name="peer">The address that other nodes connect to, as <c>host:port</c>.</param>
    /// <param name="http">The address that clients connect to.</param>
    /// <param name="cancellationToken">Cancels the wait. The request may still complete.</param>
    public Task AddMemberAsync(int node, string peer, Uri http, CancellationToken cancellationToken = default)
    {
        var member = new MemberRequest(node, peer, http.ToString().TrimEnd('/'));
        return _api.SendAsync(Post("v1/cluster/members", member, ClientJson.Default.MemberRequest, key: null), cancellationToken);
    }

    /// <summary>
    /// Raises the cluster version to the newest that the members support, and returns it. Call this after every node has been
    /// updated. It cannot be undone: the previous release can no longer read the data.
    /// </summary>
    /// <exception cref="RaftQueueException">
    /// A member is unreachable or runs the previous release (<c>wrong_state</c>).
    /// </exception>
    public async Task<int> UpgradeClusterAsync(CancellationToken cancellationToken = default)
    {
        var request = new ApiRequest(HttpMethod.Post, "v1/cluster/upgrade");
        UpgradeReply reply = await _api.SendAsync(request, ClientJson.Default.UpgradeReply, cancellationToken)
            .ConfigureAwait(false);
        return reply.ClusterVersion;
    }

    /// <summary>
    /// Removes a node from the cluster, which causes its process to exit. Returns false if the node does not exist.
    /// </summary>
    /// <exception cref="RaftQueueException">Removing the node would leave no reachable majority (<c>wrong_state</c>).</exception>
    public Task<bool> RemoveMemberAsync(int node, CancellationToken cancellationToken = default) =>
        DeleteAsync(string.Create(CultureInfo.InvariantCulture, $"v1/cluster/members/{node}"), "not_found", cancellationToken);
}
