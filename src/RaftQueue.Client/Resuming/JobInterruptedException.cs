namespace RaftQueue.Client;

/// <summary>
/// Unwinds a handler because its job starts to wait or sleep, the worker is stopping, or a step has failed and will be retried.
/// The job resumes later, and only the failed step uses an attempt. Let the exception propagate: the run ends in the same way
/// even if the handler catches it.
/// </summary>
public sealed class JobInterruptedException : OperationCanceledException
{
    internal JobInterruptedException(string message)
        : base(message) { }
}
