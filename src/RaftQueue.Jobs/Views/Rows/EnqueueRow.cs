using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Views;

/// <summary>
/// The result for one job of an accepted batch enqueue: <c>[ sequence, slot, state, created, duplicate, replaced|nil ]</c>.
/// Sequence and slot form the job's id. For a duplicate, the id and state are those of the existing job that holds the unique
/// key. <see cref="Replaced"/> is whether that job was updated with the new values, or null unless the enqueue set
/// <c>onConflict</c> to <c>replace</c>.
/// </summary>
public readonly record struct EnqueueRow(ulong Sequence, long Slot, JobState State, bool Created, bool Duplicate, bool? Replaced)
{
    private const int RequiredFields = 6;

    /// <summary>Returns the result for a job whose <see cref="DeduplicationKey"/> was already used for this job.</summary>
    internal static EnqueueRow OfRepetition(ulong sequence, long slot, JobState state) =>
        new(sequence, slot, state, Created: false, Duplicate: true, Replaced: null);

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Sequence);
        writer.WriteInt64(Slot);
        writer.WriteInt64((byte)State);
        WriteOutcome(writer);
    }

    /// <summary>Writes the fields with which a <see cref="SingleEnqueueView"/> begins too.</summary>
    internal void WriteOutcome(in MessagePackWriter writer)
    {
        writer.WriteBool(Created);
        writer.WriteBool(Duplicate);
        if (Replaced is { } known)
            writer.WriteBool(known);
        else
            writer.WriteNil();
    }

    public static bool TryRead(scoped ref MessagePackReader reader, out EnqueueRow row)
    {
        row = default;
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        if (!reader.TryReadUInt64(out ulong sequence) || !reader.TryReadInt64(out long slot))
            return false;
        if (!reader.TryReadEnum(out JobState state) || !reader.TryReadBool(out bool created))
            return false;
        if (!reader.TryReadBool(out bool duplicate) || !reader.TryReadBoolOrNil(out bool? replaced))
            return false;
        row = new EnqueueRow(sequence, slot, state, created, duplicate, replaced);
        return reader.TryEndRecord(rest);
    }
}
