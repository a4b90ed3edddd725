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
            if (await FindProblemAsync(cancellationToken).ConfigureAwait(false) is { } problem)
                return new HealthCheckResult(context.Registration.FailureStatus, problem);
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

    /// <summary>Returns a description of why the cluster cannot serve requests, or null if it can.</summary>
    /// <exception cref="RaftQueueException">No node is reachable or ready, or the token is not valid.</exception>
    private async Task<string?> FindProblemAsync(CancellationToken cancellationToken)
    {
        try
        {
            ClusterInfo cluster = await client.GetClusterAsync(cancellationToken).ConfigureAwait(false);
            return cluster.Shards.Any(shard => shard.Leader is null) ? $"Node {cluster.NodeId} reports no leader." : null;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            // The token is valid but lacks the read role, which producers and workers do not otherwise need.
            await client.CheckReadyAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
    }
}
