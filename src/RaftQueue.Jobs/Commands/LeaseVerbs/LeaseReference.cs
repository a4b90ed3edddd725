using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Identifies a lease in a command by the job's slot and sequence number and the lease's fencing token. The shard is omitted,
/// because it is the one whose log holds the command.
/// </summary>
public readonly record struct LeaseReference(long Slot, ulong Sequence, ulong Fence)
{
    /// <summary>
    /// The number of array elements (slot, sequence and fencing token) that identify the lease at the start of each item of an
    /// ack, nack or similar command.
    /// </summary>
    internal const int FieldCount = 3;

    public static LeaseReference Of(in LeaseToken token) => new(token.Job.Slot, token.Job.Sequence, token.Fence);

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteInt64(Slot);
        writer.WriteUInt64(Sequence);
        writer.WriteUInt64(Fence);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out LeaseReference reference)
    {
        reference = default;
        if (!reader.TryReadInt64(out long slot) || !reader.TryReadUInt64(out ulong sequence))
            return false;
        if (!reader.TryReadUInt64(out ulong fence))
            return false;
        reference = new LeaseReference(slot, sequence, fence);
        return true;
    }
}
