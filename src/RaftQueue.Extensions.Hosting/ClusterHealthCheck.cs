using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>
/// Reports healthy if a node responds and knows a leader, the client's workers are able to lease jobs, and its declarations
/// have not failed to be stored. A stuck handler makes it fail.
/// </summary>
internal sealed class ClusterHealthCheck(IServiceProvider services, string? clientName) : IHealthCheck
{
    private readonly RaftQueueClient _client = ClientRegistry.Resolve(services, clientName);

    public static string DefaultName(string? clientName) => clientName is null ? "raftqueue" : $"raftqueue_{clientName}";

    public static HealthCheckRegistration Registration(string name, string? clientName, HealthStatus? failureStatus) =>
        new(name, services => new ClusterHealthCheck(services, clientName), failureStatus, tags: null);

    public async Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context,
        CancellationToken cancellationToken = default
    )
    {
        if (JobRun.StuckJobsOf(_client) is [var stuck, ..])
            return new HealthCheckResult(
                context.Registration.FailureStatus,
                $"Job {stuck.Id} in queue {stuck.Queue} is stuck: its handler ignores its cancellation."
            );
        try
        {
            if (await FindProblemAsync(cancellationToken).ConfigureAwait(false) is { } problem)
                return new HealthCheckResult(context.Registration.FailureStatus, problem);
            foreach ((string queue, Exception error) in services.GetKeyedService<FailingQueues>(clientName) ?? [])
                return new HealthCheckResult(
                    context.Registration.FailureStatus,
                    $"Cannot lease jobs from queue {queue}: {error.Message}",
                    error
                );
            foreach (DeclarationState declared in ClientDeclarations.Of(services, clientName).States)
            {
                if (declared.Error is { } error)
                    return new HealthCheckResult(context.Registration.FailureStatus, declared.Describe(error), error);
            }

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
            ClusterInfo cluster = await _client.Administration.GetClusterAsync(cancellationToken).ConfigureAwait(false);
            return cluster.Shards.Any(shard => shard.Leader is null) ? $"Node {cluster.NodeId} reports no leader." : null;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            // The token is valid but lacks the read role, which producers and workers do not otherwise need.
            await _client.Api.CheckReadyAsync(cancellationToken).ConfigureAwait(false);
            return null;
        }
    }
}
