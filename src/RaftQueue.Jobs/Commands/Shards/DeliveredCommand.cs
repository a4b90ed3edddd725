using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Records in the sending shard that a <see cref="ShardMessage"/> was applied in the receiving shard, and with which result: <c>[
/// slot, sequence, result ]</c>. The sending shard's leader proposes it.
/// </summary>
public ref struct DeliveredCommand
{
    private const int RequiredFields = 3;

    /// <summary>
    /// The slot (record number) of the delivered message in this shard's outbox. Together with <see cref="Sequence"/>, it
    /// identifies the message.
    /// </summary>
    public long Slot;
    public ulong Sequence;

    /// <summary>The encoded body of the command's result in the receiving shard.</summary>
    public ReadOnlySpan<byte> Result;

    public readonly void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteInt64(Slot);
        writer.WriteUInt64(Sequence);
        writer.WriteRaw(Result);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out DeliveredCommand command)
    {
        command = default;
        var reader = new MessagePackReader(body);
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadInt64(out command.Slot)
            && reader.TryReadUInt64(out command.Sequence)
            && reader.TryReadRaw(out command.Result)
            && reader.TryEndRecord(rest);
    }
}
