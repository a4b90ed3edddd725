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
/// <param name="RetainedSinceMs">The start of the original retention period, in Unix milliseconds.</param>
/// <param name="ExpiredEarlier">Whether the job store has already expired the message, in this queue or the previous one.</param>
/// <param name="Failures">The number of earlier receives from this queue that count toward its redrive policy.</param>
internal sealed record MessageLifetime(long RetainedSinceMs, bool ExpiredEarlier, long Failures)
{
    /// <summary>
    /// The job header with the time at which a delayed message first becomes due. The job's own due time changes with each retry.
    /// </summary>
    public const string DueHeader = "sqs.dueAtMs";

    /// <summary>The <c>source</c> of a job that was sent through SQS.</summary>
    public static ReadOnlySpan<byte> Source => "sqs"u8;

    /// <summary>The error of the attempt that moves a message to the dead-letter queue instead of delivering it.</summary>
    public static ReadOnlySpan<byte> TooManyReceivesError => "maxReceiveCount exceeded"u8;

    /// <summary>Gets the time of the job's latest retry, as far as the job still records it, or 0 if there is none.</summary>
    private long RestartedAtMs { get; init; }

    /// <summary>Gets the time of the first receive from this queue, or 0 if it is current or no longer recorded.</summary>
    private long FirstReceivedAtMs { get; init; }

    /// <summary>Returns null for a job that was not sent through SQS, because such a job follows only its own settings.</summary>
    public static MessageLifetime? Of(scoped in JobView job, IReadOnlyDictionary<string, string> headers)
    {
        if (!JobContent.FindText(job.Content, ContentField.Source).SequenceEqual(Source))
            return null;
        // A retry keeps the attempt history and numbers the attempts from 1 again. A dead letter's history begins with the
        // attempts in earlier queues, which started before the job was created.
        long? inheritedMs = null;
        long firstReceivedAtMs = 0;
        long restartedAtMs = 0;
        bool isFirstInQueue = true;
        MessagePackReader attempts = job.Attempts;
        for (int i = 0; i < job.AttemptCount && AttemptView.TryRead(ref attempts, out AttemptView attempt); i++)
        {
            if (attempt.StartedAtMs < job.CreatedAtMs)
            {
                if (inheritedMs is null || attempt.Attempt == 1)
                    inheritedMs = attempt.StartedAtMs;
                continue;
            }

            if (attempt.Attempt == 1 && isFirstInQueue)
                firstReceivedAtMs = attempt.StartedAtMs;
            else if (attempt.Attempt == 1)
                restartedAtMs = attempt.StartedAtMs;
            isFirstInQueue = false;
        }

        // Until the first attempt has failed, the due time is exactly the time that a retry or an operator set.
        if (job.Attempt <= 1)
            (firstReceivedAtMs, restartedAtMs) = (0, job.RunAtMs > job.CreatedAtMs ? job.RunAtMs : 0);
        // The period continues in a standard dead-letter queue. A dead letter does not record when its original was sent, so the
        // first recorded attempt in the previous queue is used, which never deletes it too early.
        long retainedSinceMs = (QueueState.IsFifoName(job.Queue) ? null : inheritedMs) ?? FirstDueOf(job, headers);
        return new MessageLifetime(retainedSinceMs, job.Reason == JobReason.Expired, job.Failures)
        {
            RestartedAtMs = restartedAtMs,
            FirstReceivedAtMs = firstReceivedAtMs,
        };
    }

    /// <summary>Returns whether the retention period has ended. A retry of the job restarts the period.</summary>
    public bool HasExpired(QueueState queue, long nowMs)
    {
        long? periodMs = queue.Settings.Defaults.ExpireAfterMs;
        // A retry or a new due time before the first attempt leaves no trace in the history. It is the reason why a message was
        // first delivered after its original period, so the new period counts from that delivery.
        long startMs = FirstReceivedAtMs - RetainedSinceMs >= periodMs ? FirstReceivedAtMs : RetainedSinceMs;
        return ExpiredEarlier || nowMs - Math.Max(startMs, RestartedAtMs) >= periodMs;
    }

    /// <summary>Returns whether the retention period has ended if retries are disregarded.</summary>
    public bool HasOutlivedOriginalPeriod(QueueState queue, long nowMs) =>
        ExpiredEarlier || nowMs - RetainedSinceMs >= queue.Settings.Defaults.ExpireAfterMs;

    public bool ExceedsRedrivePolicy(QueueState queue) =>
        queue.Settings.DeadLetterQueue is not null && Failures >= queue.Settings.Defaults.MaxAttempts;

    private static long FirstDueOf(scoped in JobView job, IReadOnlyDictionary<string, string> headers)
    {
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
