using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Pauses the delivery of a shard's messages to other shards, so that a backup can capture all shards consistently: <c>[
/// envelope, holder, durationMs ]</c>. See <see cref="CommandType.PauseDelivery"/>.
/// </summary>
/// <param name="Holder">Identifies the backup.</param>
/// <param name="DurationMs">
/// The length of the pause from the entry's timestamp, at most <see cref="MaxDurationMs"/>, or 0 to end the pause.
/// </param>
public readonly record struct PauseDeliveryCommand(ulong Holder, long DurationMs)
{
    public const long MaxDurationMs = 5_000;

    private const int RequiredFields = 3;

    public void Write(in MessagePackWriter writer)
    {
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        writer.WriteUInt64(Holder);
        writer.WriteInt64(DurationMs);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PauseDeliveryCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _))
            return false;
        if (!reader.TryReadUInt64(out ulong holder) || !reader.TryReadInt64(out long durationMs))
            return false;
        command = new PauseDeliveryCommand(holder, durationMs);
        return durationMs is >= 0 and <= MaxDurationMs && reader.TryEndRecord(rest);
    }
}
