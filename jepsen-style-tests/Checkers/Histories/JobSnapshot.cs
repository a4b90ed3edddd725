using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers;

/// <summary>
/// A job as returned by a read. Times are cluster time in Unix ms. <c>Attempts</c> holds the last ten attempts, oldest first.
/// </summary>
public sealed record JobSnapshot(
    JobState State,
    JobReason Reason,
    long Version,
    string Payload,
    long Attempt,
    long RunAtMs,
    long? FinishedAtMs,
    IReadOnlyList<SeenAttempt> Attempts
)
{
    /// <summary>The dead job in another queue from which this job was created.</summary>
    public JobId? Origin { get; init; }

    /// <summary>The job that replaced this one in a dead letter queue.</summary>
    public JobId? MovedTo { get; init; }

    /// <summary>For a follow-up job: the job whose lease created it.</summary>
    public JobId? Parent { get; init; }

    public bool HasUniqueKey { get; init; }

    /// <summary>Whether the job is dead, and its group waits for it.</summary>
    public bool HoldsGroup { get; init; }

    public string? Result { get; init; }

    public string? Error { get; init; }

    /// <summary>The resume state, formatted like <see cref="RequestedResume.State"/>.</summary>
    public string? ResumeState { get; init; }

    public bool IsFinished => State is JobState.Succeeded or JobState.Dead or JobState.Cancelled;

    /// <summary>Decodes a job, and also returns all its fields in the reference model's text format.</summary>
    public static JobSnapshot Read(ReadOnlySpan<byte> encoded, out string text)
    {
        var reader = new MessagePackReader(encoded);
        Require.Readable(JobView.TryRead(ref reader, out JobView view));
        var seen = new List<SeenAttempt>();
        MessagePackReader attempts = view.Attempts;
        for (int i = 0; i < view.AttemptCount; i++)
        {
            Require.Readable(AttemptView.TryRead(ref attempts, out AttemptView attempt));
            seen.Add(new SeenAttempt(ViewText.Text(attempt.Worker) ?? "", attempt.Outcome));
        }

        JobDetails shot = ViewText.Of(view);
        text = shot.ToString();
        return new JobSnapshot(
            view.State,
            view.Reason,
            view.Version,
            shot.Payload ?? "",
            view.Attempt,
            view.RunAtMs,
            view.FinishedAtMs,
            seen
        )
        {
            Parent = view.Parent,
            HasUniqueKey = !view.UniqueKey.IsEmpty,
            HoldsGroup = view.HoldsGroup,
            Result = ViewText.Text(view.Result),
            Error = ViewText.Text(view.Error),
            ResumeState = RequestedResume.Text(view.ResumeState),
            Origin = view.Origin.IsNone ? null : view.Origin.Id,
            MovedTo = view.MovedTo.IsNone ? null : view.MovedTo.Id,
        };
    }
}
