namespace RaftQueue.Client.Administration;

/// <summary>Selects the events of a stream.</summary>
public sealed record WatchJobsOptions
{
    /// <summary>The queue to watch, or null for all queues.</summary>
    public string? Queue { get; set; }

    /// <summary>The <see cref="JobEvent.Id"/> after which the stream starts, or null to start now.</summary>
    public string? After { get; set; }
}
