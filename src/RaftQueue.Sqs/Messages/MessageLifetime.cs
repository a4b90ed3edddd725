using System.Globalization;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>
/// The facts that decide whether a queue may still deliver a message. A job keeps the attempt limit that it was enqueued with,
/// and its expiry ends at its first lease. In SQS, the queue's current redrive policy and retention period apply to every
/// message, so they are checked when a message is received.
/// </summary>
/// <param name="RetainedSinceMs">The start of the retention period, in Unix milliseconds.</param>
/// <param name="ExpiredEarlier">Whether the job store has already expired the message, in this queue or the previous one.</param>
/// <param name="Receives">The number of receives from this queue, including the current one.</param>
internal sealed record MessageLifetime(long RetainedSinceMs, bool ExpiredEarlier, long Receives)
{
    /// <summary>
    /// The job header with the time at which a delayed message first becomes due. The job's own due time changes with each retry.
    /// </summary>
    public const string DueHeader = "sqs.dueAtMs";

    /// <summary>The <c>source</c> of a job that was sent through SQS.</summary>
    public static ReadOnlySpan<byte> Source => "sqs"u8;

    /// <summary>The error of the attempt that moves a message to the dead-letter queue instead of delivering it.</summary>
    public static ReadOnlySpan<byte> TooManyReceivesError => "maxReceiveCount exceeded"u8;

    /// <summary>Returns null for a job that was not sent through SQS, because such a job follows only its own settings.</summary>
    public static MessageLifetime? Of(scoped in JobView job, IReadOnlyDictionary<string, string> headers) =>
        JobContent.FindText(job.Content, ContentField.Source).SequenceEqual(Source)
            ? new MessageLifetime(RetentionStartOf(job, headers), job.Reason == JobReason.Expired, job.Attempt)
            : null;

    public bool HasExpired(QueueState queue, long nowMs) =>
        ExpiredEarlier || nowMs - RetainedSinceMs >= queue.Settings.Defaults.ExpireAfterMs;

    public bool ExceedsRedrivePolicy(QueueState queue) =>
        queue.Settings.DeadLetterQueue is not null && Receives > queue.Settings.Defaults.MaxAttempts;

    private static long RetentionStartOf(scoped in JobView job, IReadOnlyDictionary<string, string> headers)
    {
        // The period continues in a standard dead-letter queue. A dead letter does not record when its original was sent, so its
        // earliest recorded attempt is used, which never deletes it too early.
        MessagePackReader attempts = job.Attempts;
        if (
            !QueueState.IsFifoName(job.Queue)
            && job.AttemptCount > 0
            && AttemptView.TryRead(ref attempts, out AttemptView first)
            && first.StartedAtMs < job.CreatedAtMs
        )
            return first.StartedAtMs;
        // No retry has changed the due time before the second attempt, but an operator may have.
        if (job.AttemptCount <= 1)
            return Math.Max(job.CreatedAtMs, job.RunAtMs);
        return long.TryParse(
            headers.GetValueOrDefault(DueHeader),
            NumberStyles.None,
            CultureInfo.InvariantCulture,
            out long dueMs
        )
            ? Math.Max(job.CreatedAtMs, dueMs)
            : job.CreatedAtMs;
    }
}
