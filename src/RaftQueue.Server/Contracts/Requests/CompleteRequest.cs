using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>Parses the event that completes an external job: an optional <c>result</c>, or an <c>error</c>.</summary>
/// <param name="id">The external job.</param>
/// <param name="key">The request's idempotency key.</param>
public sealed class CompleteRequest(RequestLimits limits, RequestScratch scratch, Caller caller, JobId id, IdempotencyKey? key)
    : BodyRequest
{
    private static readonly Fields Names = new("result", "error") { Remark = "the event's data goes under \"result\"; " };

    private readonly RequestErrors _errors = scratch.Errors;

    /// <summary>The parsed event, or null if the body is invalid.</summary>
    public JobCompletion? Completion { get; private set; }

    public override TextExemptions TextExemptions => new("/error");

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        ReadOnlySpan<byte> result = default;
        ReadOnlySpan<byte> error = default;
        while (members.Next(ref reader, out string name))
        {
            if (name == "result")
                result = FieldReading.Json(ref reader, _errors, name, limits.ResultBytes);
            else if (FieldReading.TryTakeDiagnostic(ref reader, _errors, name, out error) && error.IsEmpty)
                _errors.Add(name, "Must not be empty.");
        }

        if (!error.IsEmpty && result.SequenceEqual("null"u8))
            result = default;
        if (!result.IsEmpty && !error.IsEmpty)
            _errors.Add("error", "result and error are mutually exclusive.");
        if (!_errors.Any)
            Completion = new JobCompletion(
                scratch.Command,
                caller,
                key,
                id,
                result,
                TextRules.Truncate(error, limits.ErrorBytes)
            );
    }
}
