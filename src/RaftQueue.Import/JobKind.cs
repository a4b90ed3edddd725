namespace RaftQueue.Import;

/// <summary>The state of a job in the source system.</summary>
public enum JobKind
{
    /// <summary>Waiting for a worker.</summary>
    Waiting,

    /// <summary>Waiting for its due time.</summary>
    Scheduled,

    /// <summary>Waiting for a retry.</summary>
    Retrying,

    /// <summary>Failed permanently.</summary>
    Dead,
}
