using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Adds a moved job to its new queue: <c>[ envelope, [ queue, origin, job, hasJoinedGroup ], predecessor? ]</c>. See
/// <see cref="JobReference"/> and <see cref="JobSpec"/>.
/// </summary>
public ref struct MovedJobCommand
{
    private const int RequiredFields = 2;
    private const int RequiredContentFields = 4;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Queue;

    /// <summary>The job in the source queue that this job replaces.</summary>
    public JobReference Origin;
    public JobSpec Job;

    /// <summary>
    /// Whether the original job held a slot in its group or was waiting for one. If so, the copy joins its group on arrival even
    /// if it is not due, so that the jobs behind it cannot overtake it.
    /// </summary>
    public bool HasJoinedGroup;

    /// <summary>
    /// The idempotency key of the moved job that must arrive before this one, so that their order is preserved. Empty if there is
    /// none.
    /// </summary>
    public ReadOnlySpan<byte> PredecessorKey;

    /// <summary>
    /// Writes the command without its idempotency envelope and <see cref="PredecessorKey"/>.
    /// </summary>
    public static void WriteContent(
        in MessagePackWriter writer,
        ReadOnlySpan<byte> queue,
        in JobReference origin,
        in JobSpec job,
        bool hasJoinedGroup
    )
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteString(queue);
        origin.Write(writer);
        job.Write(writer);
        writer.WriteBool(hasJoinedGroup);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out MovedJobCommand command)
    {
        MovedJobCommand read = default;
        bool isRead =
            CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out read.Envelope)
            && TryReadContent(ref reader, ref read)
            && (reader.TryReadAbsent(ref rest) || CommandEnvelope.TryReadHash(ref reader, out read.PredecessorKey))
            && reader.TryEndRecord(rest);
        command = read;
        return isRead;
    }

    internal static bool TryReadContent(scoped ref MessagePackReader reader, scoped ref MovedJobCommand command) =>
        reader.TryReadRecordHeader(RequiredContentFields, out int rest)
        && reader.TryReadQueueName(out command.Queue)
        && JobReference.TryRead(ref reader, out command.Origin)
        && !command.Origin.IsNone
        && JobSpec.TryRead(ref reader, out command.Job)
        && command.Job.DependsOn.IsEmpty
        && reader.TryReadBool(out command.HasJoinedGroup)
        && reader.TryEndRecord(rest);
}
