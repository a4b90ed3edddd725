using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Adds a dead job to a dead-letter queue: <c>[ envelope, [ queue, origin, reason, diedIn, [ attempt, … ], job ; log ] ]</c>.
/// See <see cref="JobReference"/>, <see cref="AttemptView"/> and <see cref="JobSpec"/>. To write it, call
/// <see cref="WriteStart"/>, then write the attempts and the job.
/// </summary>
public ref struct DeadLetterCommand
{
    internal const int RequiredFields = 2;
    private const int RequiredContentFields = 6;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;
    public JobReference Origin;

    public JobReason Reason;

    /// <summary>
    /// An 8-byte hash of the name of each queue in which the job has died, including the queue of <see cref="Origin"/>. It keeps
    /// a job from cycling between dead-letter queues.
    /// </summary>
    public ReadOnlySpan<byte> DiedIn;
    public int AttemptCount;

    /// <summary>
    /// A reader positioned at the first of <see cref="AttemptCount"/> finished attempts, oldest first. Copy it before reading.
    /// </summary>
    public MessagePackReader Attempts;
    public JobSpec Job;

    /// <summary>The dead job's <see cref="JobLogView"/>, or empty if it has no log.</summary>
    public ReadOnlySpan<byte> Log;

    public static void WriteStart(
        in MessagePackWriter writer,
        in CommandEnvelope envelope,
        ReadOnlySpan<byte> queue,
        scoped in JobReference origin,
        JobReason reason,
        scoped ReadOnlySpan<byte> diedIn
    )
    {
        envelope.WriteStart(writer, RequiredFields);
        WriteContentStart(writer, queue, origin, reason, diedIn);
    }

    /// <summary>Writes the fields between the envelope and the attempts.</summary>
    internal static RecordWriter WriteContentStart(
        in MessagePackWriter writer,
        ReadOnlySpan<byte> queue,
        scoped in JobReference origin,
        JobReason reason,
        scoped ReadOnlySpan<byte> diedIn
    )
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteString(queue);
        origin.Write(writer);
        writer.WriteInt64((byte)reason);
        writer.WriteBinary(diedIn);
        return record;
    }

    /// <summary>
    /// Reads the destination queue and the dead job's id from content that <see cref="WriteContentStart"/> wrote.
    /// </summary>
    internal static void ReadRoute(ReadOnlySpan<byte> content, out ReadOnlySpan<byte> queue, out JobId origin)
    {
        var reader = new MessagePackReader(content);
        bool isValid =
            reader.TryReadRecordHeader(RequiredContentFields, out _)
            & reader.TryReadQueueName(out queue)
            & JobReference.TryRead(ref reader, out JobReference reference);
        Invariant.That(isValid, "a dead letter in the outbox can be read");
        origin = reference.Id;
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DeadLetterCommand command)
    {
        DeadLetterCommand read = default;
        bool isValid =
            CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out read.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && reader.TryReadQueueName(out read.Queue)
            && JobReference.TryRead(ref reader, out read.Origin)
            && QueueName.IsValid(read.Origin.Queue)
            && reader.TryReadEnum(out read.Reason)
            && read.Reason < JobReason.Dependency
            && reader.TryReadBinary(out read.DiedIn)
            && read.DiedIn.Length % sizeof(ulong) == 0
            && read.TryReadAttempts(ref reader)
            && JobSpec.TryRead(ref reader, out read.Job)
            && read.Job is { DependsOn.IsEmpty: true, IsExternal: false }
            && (reader.TryReadAbsent(ref contentRest) || reader.TryReadRaw(out read.Log))
            && JobLogView.TryRead(read.Log, out _)
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
        command = read;
        return isValid;
    }

    private bool TryReadAttempts(scoped ref MessagePackReader reader)
    {
        if (!reader.TryReadArrayHeader(out AttemptCount) || AttemptCount > JobLimits.RetainedAttempts)
            return false;
        Attempts = reader;
        long before = 0;
        for (int i = 0; i < AttemptCount; i++)
        {
            if (!AttemptView.TryRead(ref reader, out AttemptView attempt))
                return false;
            bool isFinished =
                attempt.Outcome != AttemptOutcome.Running
                && attempt.StartedAtMs >= before
                && attempt.EndedAtMs >= attempt.StartedAtMs;
            if (!isFinished || attempt.Attempt is < 0 or > uint.MaxValue)
                return false;
            if (attempt.Worker.Length > JobLimits.MaxWorkerBytes || attempt.Error.Length > JobLimits.MaxErrorBytes)
                return false;
            before = attempt.StartedAtMs;
        }

        return true;
    }
}
