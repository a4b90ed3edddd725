using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Leases jobs: <c>[ envelope, [ queue, … ], maxJobs, leaseMs|nil, worker|nil, pullAheadMs, maxBytes ; prefetch,
/// [ orderedBatchType, … ], orderedBatchSize ]</c>. Queues are tried in strict order. <c>maxBytes</c> counts payloads, tags,
/// headers and past attempts, but the first job is granted regardless of its size.
/// </summary>
public ref struct LeaseCommand
{
    private const int RequiredFields = 7;

    public CommandEnvelope Envelope;
    public int QueueCount;

    /// <summary>A reader positioned at the first queue name. Copy it, and read <see cref="QueueCount"/> strings.</summary>
    public MessagePackReader Queues;
    public int MaxJobs;

    /// <summary>The lease duration, or null for the queue's default.</summary>
    public long? LeaseMs;
    public ReadOnlySpan<byte> Worker;
    public long PullAheadMs;
    public long MaxBytes;

    /// <summary>How many jobs beyond <see cref="MaxJobs"/> may be granted if they can safely wait in the worker.</summary>
    public int Prefetch;

    /// <summary>
    /// The encoded list of the job types that may be leased in sequences, or empty. It is not validated, because earlier cluster
    /// versions skip it.
    /// </summary>
    public ReadOnlySpan<byte> OrderedBatchTypes;

    /// <summary>How many consecutive jobs a group gets before the next group, or 0 if the groups alternate job by job.</summary>
    public int OrderedBatchSize;

    /// <summary>
    /// Writes the start of the command. The caller must then write <paramref name="queueCount"/> strings and call
    /// <see cref="WriteEnd"/> with the same optional arguments.
    /// </summary>
    public static void WriteStart(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        int queueCount,
        int prefetch = 0,
        IReadOnlyList<string>? orderedBatchTypes = null,
        int orderedBatchSize = 0
    )
    {
        envelope.WriteStart(
            writer,
            RequiredFields
                + (
                    orderedBatchTypes is not null ? (orderedBatchSize > 0 ? 3 : 2)
                    : prefetch > 0 ? 1
                    : 0
                )
        );
        writer.WriteArrayHeader(queueCount);
    }

    public static void WriteEnd(
        in MessagePackWriter writer,
        int maxJobs,
        long? leaseMs,
        ReadOnlySpan<byte> worker,
        long pullAheadMs,
        long maxBytes,
        int prefetch = 0,
        IReadOnlyList<string>? orderedBatchTypes = null,
        int orderedBatchSize = 0
    )
    {
        writer.WriteInt64(maxJobs);
        writer.WriteInt64OrNil(leaseMs);
        writer.WriteStringOrNil(worker);
        writer.WriteInt64(pullAheadMs);
        writer.WriteInt64(maxBytes);
        if (prefetch > 0 || orderedBatchTypes is not null)
            writer.WriteInt64(prefetch);
        if (orderedBatchTypes is null)
            return;
        writer.WriteArrayHeader(orderedBatchTypes.Count);
        foreach (string type in orderedBatchTypes)
            writer.WriteString(type);
        if (orderedBatchSize > 0)
            writer.WriteInt64(orderedBatchSize);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out LeaseCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope))
            return false;
        if (!reader.TryReadArrayHeader(out command.QueueCount))
            return false;
        if (command.QueueCount is < 1 or > JobLimits.MaxQueuesPerLease)
            return false;
        command.Queues = reader;
        for (int i = 0; i < command.QueueCount; i++)
        {
            if (!reader.TryReadQueueName(out _))
                return false;
        }

        return reader.TryReadInt32(out command.MaxJobs)
            && command.MaxJobs is >= 1 and <= JobLimits.MaxJobsPerLease
            && reader.TryReadDurationOrNil(out command.LeaseMs)
            && command.LeaseMs is not 0
            && reader.TryReadStringOrNil(JobLimits.MaxWorkerBytes, out command.Worker)
            && reader.TryReadDuration(out command.PullAheadMs)
            && reader.TryReadInt64(out command.MaxBytes)
            && (
                reader.TryReadAbsent(ref rest)
                || TryReadHint(ref reader, JobLimits.MaxJobsPerLease - command.MaxJobs, out command.Prefetch)
            )
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out command.OrderedBatchTypes))
            && (
                reader.TryReadAbsent(ref rest) || TryReadHint(ref reader, JobLimits.MaxJobsPerLease, out command.OrderedBatchSize)
            )
            && reader.TryEndRecord(rest);
    }

    /// <summary>Returns whether <see cref="OrderedBatchTypes"/> has this type or <c>*</c>.</summary>
    public readonly bool AllowsSequenceOf(scoped ReadOnlySpan<byte> type)
    {
        var reader = new MessagePackReader(OrderedBatchTypes);
        if (!reader.TryReadArrayHeader(out _))
            return false;
        while (reader.TryReadString(out ReadOnlySpan<byte> listed))
        {
            if (listed.SequenceEqual(type) || listed.SequenceEqual("*"u8))
                return true;
        }

        return false;
    }

    /// <summary>Earlier cluster versions skip these numbers, so a malformed value does not invalidate the command.</summary>
    private static bool TryReadHint(scoped ref MessagePackReader reader, int max, out int hint)
    {
        bool isRead = reader.TryReadRaw(out ReadOnlySpan<byte> encoded);
        var value = new MessagePackReader(encoded);
        hint = value.TryReadInt32(out int count) ? Math.Clamp(count, 0, max) : 0;
        return isRead;
    }
}
