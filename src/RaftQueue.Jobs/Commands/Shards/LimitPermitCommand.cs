using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// A message about permits of a limit with <c>scope: cluster</c>:
/// <c>[ envelope, [ name, shard, lent|nil, requested, started, unused, released ] ]</c>.
/// The limit's home shard sends <see cref="Lent"/>; the other shards send the remaining counts, each an increment.
/// </summary>
public ref struct LimitPermitCommand
{
    private const int FieldCount = 2;
    private const int ContentFieldCount = 7;

    public CommandEnvelope Envelope;
    public ReadOnlySpan<byte> Name;

    /// <summary>The sending shard.</summary>
    public ShardId From;

    /// <summary>
    /// Permits that the receiver may use; 0 means that its request has to wait. Null in a message to the home shard.
    /// </summary>
    public long? Lent;

    /// <summary>Further permits that the sender needs.</summary>
    public long Requested;

    /// <summary>Permits with which jobs have started.</summary>
    public long Started;

    /// <summary>Returned permits with which no job started.</summary>
    public long Unused;

    /// <summary>Returned permits of leases that have ended.</summary>
    public long Released;

    /// <summary>Writes the part after the envelope.</summary>
    public readonly void WriteContent(in MessagePackWriter writer)
    {
        writer.WriteArrayHeader(ContentFieldCount);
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
            CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out command.Envelope)
            && reader.TryReadArray(ContentFieldCount)
            && reader.TryReadQueueName(out command.Name)
            && reader.TryReadInt32(out from)
            && from is >= 0 and <= ushort.MaxValue
            && reader.TryReadInt64OrNil(out command.Lent)
            && command.Lent is null or (>= 0 and <= int.MaxValue)
            && TryReadCount(ref reader, out command.Requested)
            && TryReadCount(ref reader, out command.Started)
            && TryReadCount(ref reader, out command.Unused)
            && TryReadCount(ref reader, out command.Released);
        command.From = new ShardId((ushort)from);
        return isRead;
    }

    private static bool TryReadCount(scoped ref MessagePackReader reader, out long count) =>
        reader.TryReadInt64(out count) && count is >= 0 and <= int.MaxValue;
}
