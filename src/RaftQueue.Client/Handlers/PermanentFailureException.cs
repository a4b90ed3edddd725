namespace RaftQueue.Client;

/// <summary>
/// Makes a job dead if its handler throws it, as <see cref="JobOutcome.Dead"/> does. If a batch handler throws it for several
/// jobs, the handler is called again for each job alone, so that only the jobs that cause it die. If a step throws it,
/// the step is not retried, and the handler receives a <see cref="StepException"/>.
/// </summary>
public class PermanentFailureException(string message, Exception? innerException = null) : Exception(message, innerException)
{
    /// <summary>Gets the data for <see cref="StepException.Details"/>. It counts toward the 1 MiB of the job's state.</summary>
    public JsonText? Details { get; init; }

    internal static bool IsPermanent(Exception exception) =>
        exception is PermanentFailureException
        || ValueSerializer.IsRejection(exception)
        || StepException.FindIn(exception) is not null;
}
