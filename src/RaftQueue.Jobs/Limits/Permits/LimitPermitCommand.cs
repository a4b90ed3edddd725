using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// A message between shards about the permits of a limit with <c>scope: cluster</c>: <c>[ envelope, [ name, shard, lent|nil,
/// requested, started, unused, released ] ]</c>. One shard, the limit's home shard, owns the permits and lends them to the others
/// with <see cref="Lent"/>. The other shards send the remaining fields, each as the change since their last message.
/// </summary>
public ref struct LimitPermitCommand
{
    private const int RequiredFields = 2;
    private const int RequiredContentFields = 7;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    /// <summary>The sending shard.</summary>
    public ShardId From;

    /// <summary>
    /// The number of permits that the limit's home shard (the shard that manages it) lends to the receiver, or 0 if the
    /// receiver's request must wait. Null in a message to the home shard.
    /// </summary>
    public long? Lent;

    /// <summary>
    /// The number of additional permits to start jobs that the sending shard asks to borrow from the shard that manages the
    /// limit. In a response, the number of permits that remain queued.
    /// </summary>
    public long Requested;

    /// <summary>The number of borrowed permits that the sender has used to start jobs.</summary>
    public long Started;

    /// <summary>The number of borrowed permits that the sender returns without having used them.</summary>
    public long Unused;

    /// <summary>The number of borrowed permits that the sender returns because their jobs' leases have ended.</summary>
    public long Released;

    /// <summary>
    /// Writes the command without the leading idempotency key (the envelope), which is added when the command is sent to the
    /// other shard.
    /// </summary>
    public readonly void WriteContent(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredContentFields);
        writer.WriteString(Name);
        writer.WriteInt64(From.Value);
        writer.WriteInt64OrNil(Lent);
        writer.WriteInt64(Requested);
        writer.WriteInt64(Started);
        writer.WriteInt64(Unused);
        writer.WriteInt64(Released);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out LimitPermitCommand command)
    {
        command = default;
        int from = 0;
        bool isRead =
            CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out command.Envelope)
            && reader.TryReadRecordHeader(RequiredContentFields, out int contentRest)
            && reader.TryReadQueueName(out command.Name)
            && reader.TryReadInt32(out from)
            && from is >= 0 and <= ushort.MaxValue
            && reader.TryReadInt64OrNil(out command.Lent)
            && command.Lent is null or (>= 0 and <= int.MaxValue)
            && TryReadCount(ref reader, out command.Requested)
            && TryReadCount(ref reader, out command.Started)
            && TryReadCount(ref reader, out command.Unused)
            && TryReadCount(ref reader, out command.Released)
            && reader.TryEndRecord(contentRest)
            && reader.TryEndRecord(rest);
        command.From = new ShardId((ushort)from);
        return isRead;
    }

    private static bool TryReadCount(scoped ref MessagePackReader reader, out long count) =>
        reader.TryReadInt64(out count) && count is >= 0 and <= int.MaxValue;
}
