namespace RaftQueue.JobService;

/// <summary>An operation on an existing lease.</summary>
public enum LeaseVerb
{
    Ack,
    Nack,
    Extend,
    Release,
    Reschedule,
}
