using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The permanent id of a purge, redrive or bulk change: its number, which the shard never reuses, the shard, and the slot of its
/// record. The text has the same format as a <see cref="JobId"/>.
/// </summary>
public readonly record struct OperationId(ulong Number, ShardId Shard, long Slot)
{
    /// <summary>Parses an id. Returns false if the text is not valid.</summary>
    public static bool TryParse(ReadOnlySpan<byte> utf8, out OperationId id)
    {
        bool valid = JobId.TryParse(utf8, out JobId packed);
        id = new OperationId(packed.Sequence, packed.Shard, packed.Slot);
        return valid;
    }

    public override string ToString() => new JobId(Number, Shard, Slot).ToString();
}
