namespace RaftQueue.Client;

/// <summary>
/// The final error of a step. It is the same in every run of the job, so it has the original exception's message (at most 1,000
/// characters) but no inner exception. If it leaves the handler, by itself or inside another exception, the job is dead.
/// </summary>
public sealed class StepException : Exception
{
    internal StepException(string stepName, StoredFailure failure)
        : base(failure.Message) => (StepName, ErrorType, Details) = (stepName, failure.Type, failure.Details);

    public string StepName { get; }

    /// <summary>Gets the name of the original exception's class, without its namespace. Compare it with <c>nameof</c>.</summary>
    public string ErrorType { get; }

    /// <summary>Gets the original exception's <see cref="PermanentFailureException.Details"/>, or null if it had none.</summary>
    public JsonText? Details { get; }

    internal static StepException? FindIn(Exception? exception) =>
        exception switch
        {
            null => null,
            StepException found => found,
            AggregateException all => all.InnerExceptions.Select(FindIn).FirstOrDefault(found => found is not null),
            _ => FindIn(exception.InnerException),
        };
}
