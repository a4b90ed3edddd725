using System.Runtime.InteropServices;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Cancels the events whose parents are jobs of a tree in another shard:
/// <c>[ envelope, [ number, shard, slot, filter, allowedQueues|nil, parents, afterMinor, afterValue ] ]</c>.
/// </summary>
internal ref struct CancelEventsCommand
{
    private const int RequiredFields = 2;
    private const int RequiredContentFields = 8;

    /// <summary>The cancellation of the tree. Its shard is also that of the parents.</summary>
    public OperationId Operation;

    /// <summary>The operation's filter, with its <see cref="JobFilter.AllowedQueues"/>.</summary>
    public JobFilter Filter;

    /// <summary>The sequences of the parents.</summary>
    public ReadOnlySpan<ulong> Parents;

    /// <summary>The last of the first parent's successors that an earlier command has examined.</summary>
    public TreeLinks.Cursor After;

    public static bool TryRead(ReadOnlySpan<byte> body, out CancelEventsCommand command)
    {
        command = default;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && reader.TryReadRaw(out ReadOnlySpan<byte> content)
            && TryReadContent(content, out command)
            && reader.TryEndRecord(rest);
    }

    public static bool TryReadContent(ReadOnlySpan<byte> content, out CancelEventsCommand command)
    {
        command = default;
        var reader = new MessagePackReader(content);
        bool isValid =
            reader.TryReadRecordHeader(RequiredContentFields, out int rest)
            & reader.TryReadUInt64(out ulong number)
            & reader.TryReadInt32(out int shard)
            & reader.TryReadInt64(out long slot)
            & (reader.TryReadRaw(out ReadOnlySpan<byte> filter) && JobFilter.TryRead(filter, out command.Filter))
            & reader.TryReadStringOrNil(out command.Filter.AllowedQueues)
            & reader.TryReadBinary(out ReadOnlySpan<byte> parents)
            & reader.TryReadInt64(out long minor)
            & reader.TryReadInt64(out long value);
        command.Operation = new OperationId(number, new ShardId((ushort)shard), slot);
        command.Parents = MemoryMarshal.Cast<byte, ulong>(parents);
        command.After = new TreeLinks.Cursor(minor, value);
        return isValid && command.After.IsValid && reader.TryEndRecord(rest);
    }

    public readonly void WriteContent(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteUInt64(Operation.Number);
        writer.WriteInt64(Operation.Shard.Value);
        writer.WriteInt64(Operation.Slot);
        Filter.Write(writer);
        writer.WriteStringOrNil(Filter.AllowedQueues);
        writer.WriteBinary(MemoryMarshal.AsBytes(Parents));
        writer.WriteInt64(After.Minor);
        writer.WriteInt64(After.Value);
    }

    /// <summary>
    /// The command's result, as one binary value (little endian). The sender continues with the remaining parents.
    /// </summary>
    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    public record struct Result(int Changed, int Skipped, int RemainingParents, TreeLinks.Cursor After);
}
