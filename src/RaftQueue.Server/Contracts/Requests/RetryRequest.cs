using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>The optional body of a job's retry.</summary>
public sealed class RetryRequest(RequestScratch scratch) : BodyRequest
{
    private static readonly Fields Names = new("force", "resumeState", "messages");
    private static readonly Fields MessageChoices = new("keep", "delete");

    public bool Force { get; private set; }

    /// <summary>The job's new resume state as JSON text, or null if the job keeps its state.</summary>
    public byte[]? ResumeState { get; private set; }

    public MessageChoice Messages { get; private set; }

    public override bool IsShownInAudit => (Force || Messages != MessageChoice.None) && ResumeState is null;

    public override string AuditSummary => ResumeState is null ? "" : "replace the resume state" + (Force ? ", with force" : "");

    public override void Read(scoped ref ValueReader reader)
    {
        if (!Names.TryOpen(ref reader, scratch.Errors, null, out ObjectMembers members))
            return;
        while (members.Next(ref reader, out string name))
        {
            if (name == "force")
                Force = FieldReading.Bool(ref reader, scratch.Errors, name) ?? false;
            else if (name == "messages")
                Messages = ReadMessageChoice(ref reader, scratch.Errors);
            else if (!reader.TryTakeNull())
                ResumeState = FieldReading.Json(ref reader, scratch.Errors, name, JobLimits.MaxResumeStateBytes).ToArray();
        }
    }

    internal static MessageChoice ReadMessageChoice(scoped ref ValueReader reader, RequestErrors errors) =>
        (MessageChoice)(FieldReading.Choice(ref reader, errors, "messages", MessageChoices) + 1 ?? 0);
}
