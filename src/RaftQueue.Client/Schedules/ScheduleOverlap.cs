namespace RaftQueue.Client;

/// <summary>Whether a schedule enqueues a job while its previous job is unfinished.</summary>
public enum ScheduleOverlap
{
    Allow,
    Skip,
}
