using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Reports healthy if a node responds and knows a leader, and the application's workers are able to lease jobs.
/// </summary>
internal sealed class ClusterHealthCheck(RaftQueueClient client, FailingQueues failingQueues) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            ClusterInfo cluster = await client.GetClusterAsync(cancellationToken).ConfigureAwait(false);
            if (cluster.Shards.Any(shard => shard.Leader is null))
                return new HealthCheckResult(context.Registration.FailureStatus, $"Node {cluster.NodeId} reports no leader.");
            foreach ((string queue, Exception error) in failingQueues)
                return new HealthCheckResult(
                    context.Registration.FailureStatus,
                    $"Cannot lease jobs from queue {queue}: {error.Message}",
                    error
                );
            return HealthCheckResult.Healthy();
        }
        catch (RaftQueueException exception)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, exception.Message, exception);
        }
    }
}
