namespace RaftQueue.Client;

/// <summary>
/// Makes a job dead if its handler throws it, as <see cref="JobOutcome.Dead"/> does. If a batch handler throws it for several
/// jobs, the handler is called again for each job alone, so that only the jobs that cause it die.
/// </summary>
public sealed class PermanentFailureException(string message, Exception? innerException = null)
    : Exception(message, innerException);
