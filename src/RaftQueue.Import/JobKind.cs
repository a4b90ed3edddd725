namespace RaftQueue.Import;

/// <summary>The state of a job in the source system.</summary>
public enum JobKind
{
    Waiting,

    Scheduled,

    Retrying,

    /// <summary>Failed permanently.</summary>
    Dead,
}
