namespace RaftQueue.Client;

/// <summary>
/// The lifecycle state of a job. A state that this client version does not recognize is read as <see cref="Unknown"/>.
/// </summary>
public enum JobState
{
    Unknown,
    Scheduled,
    Ready,
    Blocked,
    Leased,
    Succeeded,
    Dead,
    Cancelled,
}
