namespace RaftQueue.Client;

/// <summary>Whether a schedule enqueues a job while its previous job is unfinished.</summary>
public enum ScheduleOverlap
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,
    Allow,
    Skip,
}
