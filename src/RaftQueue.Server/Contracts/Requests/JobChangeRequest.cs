using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Parses the body of a job PATCH into its command body. Omitted fields are unchanged, and null resets a field to the default for
/// a new job in the queue (RFC 7396).
/// </summary>
/// <param name="id">The job to change.</param>
/// <param name="ifVersion">The version that the job must have, or null for any.</param>
/// <param name="key">The request's idempotency key.</param>
public sealed class JobChangeRequest(RequestLimits limits, RequestScratch scratch, JobId id, long? ifVersion, IdempotencyKey? key)
    : BodyRequest
{
    private static readonly Fields Names = new(
        "payload",
        "payloadBase64",
        "contentType",
        "priority",
        "delayMs",
        "runAt",
        "tags",
        "resumeState",
        "messages"
    )
    {
        UnknownFieldMessage = "This field cannot be changed",
    };

    private readonly RequestErrors _errors = scratch.Errors;

    /// <summary>The job fields that the request changes.</summary>
    public ChangedFields Changed { get; private set; }

    public MessageChoice Messages { get; private set; }

    /// <summary>The parsed change, or null if the body is invalid.</summary>
    public JobChange? Change { get; private set; }

    /// <summary>Parses the request and writes the command body to <see cref="RequestScratch.Command"/>.</summary>
    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, _errors, null, out ObjectMembers members))
            return;
        var parser = new JobParser(limits, scratch, default);
        var job = new JobSpec();
        parser.Begin();
        while (members.Next(ref reader, out string name))
        {
            Changed |= FieldOf(name);
            if (name == "messages")
                Messages = RetryRequest.ReadMessageChoice(ref reader, _errors);
            else if (name != "resumeState")
                parser.ReadField(ref reader, ref job, name);
            else if (!reader.TryTakeNull())
                FieldReading.Reject(
                    ref reader,
                    _errors,
                    name,
                    "Must be null, which clears it. A worker or a retry can store one."
                );
        }

        parser.Finish(ref job);
        if (Messages != MessageChoice.None && !Changed.HasFlag(ChangedFields.Payload))
            _errors.Add("messages", "Requires a new payload.");
        if (Changed == ChangedFields.None && !_errors.Any)
            _errors.Add($"Must change at least one field; {Names.Hint}.");
        if (_errors.Any)
            return;
        Change = new JobChange(scratch.Command, key, id, ifVersion, Changed, job, Messages);
    }

    /// <summary>
    /// Maps a member of the PATCH body to the job field that it changes. <c>contentType</c> maps to none, because it has no
    /// effect without a new payload.
    /// </summary>
    private static ChangedFields FieldOf(string name) =>
        name switch
        {
            "payload" or "payloadBase64" => ChangedFields.Payload,
            "priority" => ChangedFields.Priority,
            "delayMs" or "runAt" => ChangedFields.Schedule,
            "tags" => ChangedFields.Tags,
            "resumeState" => ChangedFields.ResumeState,
            _ => ChangedFields.None,
        };
}
