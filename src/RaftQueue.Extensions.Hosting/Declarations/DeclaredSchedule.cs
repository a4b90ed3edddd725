using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>A schedule from <c>AddJobSchedule</c>. The cluster keeps its pause, and unchanged run times.</summary>
/// <param name="Timing">The schedule without its job.</param>
/// <param name="CreateJob">Serializes the payload with the client's options.</param>
internal sealed record DeclaredSchedule(
    string Name,
    string? ClientName,
    NewSchedule Timing,
    Func<RaftQueueClient, NewJob> CreateJob
) : Declaration("schedule", Name, ClientName)
{
    public override Func<CancellationToken, Task> Prepare(RaftQueueClient client, ILogger logger)
    {
        NewSchedule schedule = Timing with { Job = CreateJob(client) };
        return cancellationToken => client.PutScheduleAsync(Name, schedule, cancellationToken);
    }

    /// <summary>A new schedule can fire immediately, and its job takes the queue's defaults at that moment.</summary>
    public override bool Follows(Declaration other) => other is DeclaredQueue && other.Name == Timing.Queue;
}
