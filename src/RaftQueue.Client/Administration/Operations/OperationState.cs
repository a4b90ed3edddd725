namespace RaftQueue.Client.Administration;

/// <summary>Whether a purge, redrive or bulk operation is still running.</summary>
public enum OperationState
{
    /// <summary>A state that this version of the client does not know. The operation may have ended.</summary>
    Unknown = -1,
    Running,
    Done,
}
