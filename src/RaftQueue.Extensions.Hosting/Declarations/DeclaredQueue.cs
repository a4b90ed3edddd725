using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The settings from <c>AddJobQueue</c>. The cluster merges them atomically, and keeps the queue's pause.</summary>
internal sealed record DeclaredQueue(string Name, string? ClientName, QueueSettings Settings)
    : Declaration("queue", Name, ClientName)
{
    /// <summary>Whether a setting applies when a job is enqueued, and so never reaches an earlier job.</summary>
    public bool AffectsEnqueues => Settings is not { UniqueBy: null, Defaults: null, MaxJobs: null };

    public override Func<CancellationToken, Task> Prepare(RaftQueueClient client, ILogger logger) =>
        cancellationToken => client.Administration.ChangeQueueAsync(Name, Settings, cancellationToken);
}
