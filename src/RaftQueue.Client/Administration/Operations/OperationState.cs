namespace RaftQueue.Client.Administration;

/// <summary>Whether a purge, redrive or bulk operation is still running.</summary>
public enum OperationState
{
    Running,
    Done,
}
