namespace RaftQueue.Client;

/// <summary>
/// Unwinds a handler because its job starts to wait, or because the worker is stopping. The job is released without using an
/// attempt, and resumes later. Let the exception propagate: the job is released even if the handler catches it.
/// </summary>
public sealed class JobInterruptedException : OperationCanceledException
{
    internal JobInterruptedException(string message)
        : base(message) { }
}
