using System.Globalization;
using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Sqs.Queues;

namespace RaftQueue.Sqs.Messages;

/// <summary>The system attributes that SQS reports for a message.</summary>
internal static class SystemAttributes
{
    /// <summary>The name of the trace attribute, and of the job header that stores it.</summary>
    public const string TraceHeader = "AWSTraceHeader";

    public const string SequenceNumber = "SequenceNumber";

    /// <summary>Formats the sequence number of a FIFO message. It increases with every message sent, through any node.</summary>
    public static string SequenceNumberOf(ulong sequence) => sequence.ToString("D20", CultureInfo.InvariantCulture);

    public static IReadOnlyList<KeyValuePair<string, string>> Of(
        scoped in JobView job,
        IReadOnlyDictionary<string, string> headers
    )
    {
        var attributes = new List<KeyValuePair<string, string>>
        {
            Pair("SenderId", QueueAddress.Account),
            Pair("SentTimestamp", Number(job.CreatedAtMs)),
            Pair("ApproximateReceiveCount", Number(ReceiveCountOf(job))),
            Pair("ApproximateFirstReceiveTimestamp", Number(FirstStartOf(job))),
        };
        if (QueueState.IsFifoName(job.Queue))
            attributes.Add(Pair(SequenceNumber, SequenceNumberOf(job.Sequence)));
        if (headers.TryGetValue(FifoMetadata.GroupField, out string? tenant))
            attributes.Add(Pair(FifoMetadata.GroupField, tenant));
        else if (!job.Group.IsEmpty)
            attributes.Add(Pair(FifoMetadata.GroupField, Encoding.UTF8.GetString(job.Group)));
        if (headers.TryGetValue(FifoMetadata.DeduplicationField, out string? id))
            attributes.Add(Pair(FifoMetadata.DeduplicationField, id));
        if (headers.TryGetValue(TraceHeader, out string? trace))
            attributes.Add(Pair(TraceHeader, trace));
        if (!job.Origin.IsNone)
            attributes.Add(Pair("DeadLetterQueueSourceArn", QueueAddress.ArnOf(Encoding.ASCII.GetString(job.Origin.Queue))));
        return attributes;
    }

    /// <summary>Returns the headers of a job, which may be empty.</summary>
    public static IReadOnlyDictionary<string, string> HeadersOf(ReadOnlySpan<byte> content)
    {
        var headers = new Dictionary<string, string>(StringComparer.Ordinal);
        ReadOnlySpan<byte> map = JobContent.Find(content, ContentField.Headers);
        var reader = new MessagePackReader(map);
        if (map.IsEmpty || !reader.TryReadMapHeader(out int count))
            return headers;
        for (int i = 0; i < count && reader.TryReadText(out string? name) && reader.TryReadText(out string? value); i++)
            headers[name!] = value!;
        return headers;
    }

    /// <summary>
    /// Returns the number of receives across all queues, as far as the job's attempts still record them. Attempt numbers restart
    /// in a dead-letter queue.
    /// </summary>
    private static long ReceiveCountOf(scoped in JobView job)
    {
        long count = job.Attempt;
        long previousNumber = 0;
        long previousReceives = 0;
        MessagePackReader attempts = job.Attempts;
        for (int i = 0; i < job.AttemptCount && AttemptView.TryRead(ref attempts, out AttemptView attempt); i++)
        {
            if (attempt.Outcome == AttemptOutcome.Released)
                continue;
            if (attempt.Attempt <= previousNumber)
                count += previousReceives;
            previousNumber = attempt.Attempt;
            previousReceives = attempt.Attempt - (attempt.Error.SequenceEqual(MessageLifetime.TooManyReceivesError) ? 1 : 0);
        }

        return count;
    }

    /// <summary>Returns the start time of the earliest attempt that is still recorded.</summary>
    private static long FirstStartOf(scoped in JobView job)
    {
        MessagePackReader attempts = job.Attempts;
        return job.AttemptCount > 0 && AttemptView.TryRead(ref attempts, out AttemptView first)
            ? first.StartedAtMs
            : job.StartedAtMs ?? job.CreatedAtMs;
    }

    private static KeyValuePair<string, string> Pair(string name, string value) => KeyValuePair.Create(name, value);

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
