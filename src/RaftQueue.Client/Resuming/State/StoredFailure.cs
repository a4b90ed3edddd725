using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>The final error of a step, from which every run builds the same <see cref="StepException"/>.</summary>
/// <param name="Continued">Whether the handler has acted on the error, so that the step must never run again.</param>
internal sealed record StoredFailure(
    string Type,
    string Message,
    JsonText? Details = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Continued = false
)
{
    public const int MaxMessageLength = 1000;

    public static StoredFailure Of(Exception exception) =>
        StepException.FindIn(exception) is { } inner
            ? new(inner.ErrorType, inner.Message, inner.Details)
            : new(
                exception.GetType().Name,
                ResumeDocument.Truncate(exception.Message, MaxMessageLength),
                exception is PermanentFailureException { Details.IsNull: false } permanent ? permanent.Details : null
            );
}
