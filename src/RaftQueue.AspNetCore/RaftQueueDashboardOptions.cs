using Microsoft.AspNetCore.Http;

namespace RaftQueue.AspNetCore;

/// <summary>
/// The options of <c>MapRaftQueueDashboard</c>. Values that are configured in the service collection apply to every dashboard.
/// </summary>
public sealed class RaftQueueDashboardOptions
{
    /// <summary>
    /// Returns the permissions of a user who has passed the endpoint's authorization. By default, every such user can read all
    /// queues and change nothing.
    /// </summary>
    /// <remarks>
    /// It is called for every request except those for static files. An open dashboard polls, so cache slow lookups. If it
    /// throws, the request fails without reaching a node.
    /// </remarks>
    /// <exception cref="ArgumentNullException">The value is null.</exception>
    public Func<HttpContext, ValueTask<DashboardAccess>> AccessProvider
    {
        get;
        set => field = value ?? throw new ArgumentNullException(nameof(value));
    } = static _ => ValueTask.FromResult(new DashboardAccess());

    /// <summary>
    /// The target of the link back to the application, or null for no link. A leading <c>~/</c> represents the application's
    /// root, which is also the default. Any other URL is used unchanged.
    /// </summary>
    public string? ApplicationUrl { get; set; } = "~/";

    /// <summary>The name of a keyed client, or null for the default client.</summary>
    public string? ClientName { get; set; }
}
