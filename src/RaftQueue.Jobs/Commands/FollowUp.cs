using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>A job that is enqueued atomically when another job ends: <c>[ queue, job ]</c>. See <see cref="JobSpec"/>.</summary>
public ref struct FollowUp
{
    private const int RequiredFields = 2;

    public ReadOnlySpan<byte> Queue;
    public JobSpec Job;

    /// <summary>
    /// Writes the start of an encoded follow-up: the array header and the queue name. The caller must write the job next.
    /// </summary>
    public static void WriteStart(in MessagePackWriter writer, ReadOnlySpan<byte> queue)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(queue);
    }

    private static bool TryRead(scoped ref MessagePackReader reader, scoped ref FollowUp followUp) =>
        reader.TryReadRecordHeader(RequiredFields, out int rest)
        && reader.TryReadQueueName(out followUp.Queue)
        && JobSpec.TryRead(ref reader, out followUp.Job)
        && reader.TryEndRecord(rest);

    /// <summary>
    /// Validates an array of follow-ups, or nil, and returns its raw encoding. Returns false if any job is invalid.
    /// </summary>
    public static bool TryReadAll(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> followUps)
    {
        MessagePackReader inside = reader;
        if (!reader.TryReadRawOrNil(out followUps))
            return false;
        if (followUps.IsEmpty)
            return true;
        if (!inside.TryReadArrayHeader(out int count) || count > JobLimits.MaxRowsPerCommand)
            return false;
        FollowUp followUp = default;
        for (int i = 0; i < count; i++)
        {
            if (!TryRead(ref inside, ref followUp) || !DependencyList.RefersOnlyToFirst(followUp.Job.DependsOn, i))
                return false;
        }

        return true;
    }

    /// <summary>Enumerates an array that <see cref="TryReadAll"/> has validated. An empty span means no follow-ups.</summary>
    public ref struct Reader
    {
        private MessagePackReader _reader;
        private int _remaining;

        public Reader(ReadOnlySpan<byte> followUps)
        {
            _reader = new MessagePackReader(followUps);
            Primitives.Invariant.That(
                followUps.IsEmpty || _reader.TryReadArrayHeader(out _remaining),
                "the follow-ups were already validated"
            );
            Count = _remaining;
        }

        public int Count { get; }

        public FollowUp Current;

        public bool MoveNext()
        {
            if (_remaining-- <= 0)
                return false;
            Primitives.Invariant.That(TryRead(ref _reader, ref Current), "the follow-ups were already validated");
            return true;
        }
    }
}
