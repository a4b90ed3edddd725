using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>The body of <see cref="CommandType.PauseDelivery"/>: <c>[ envelope, holder, durationMs ]</c>.</summary>
/// <param name="Holder">Identifies the backup.</param>
/// <param name="DurationMs">
/// Length of the pause from the entry's time, at most <see cref="MaxDurationMs"/>; 0 ends the pause.
/// </param>
public readonly record struct PauseDeliveryCommand(ulong Holder, long DurationMs)
{
    public const long MaxDurationMs = 5_000;

    private const int FieldCount = 3;

    public void Write(in MessagePackWriter writer)
    {
        default(CommandEnvelope).WriteStart(writer, FieldCount);
        writer.WriteUInt64(Holder);
        writer.WriteInt64(DurationMs);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out PauseDeliveryCommand command)
    {
        command = default;
        if (!CommandEnvelope.TryReadStart(body, FieldCount, out MessagePackReader reader, out _))
            return false;
        if (!reader.TryReadUInt64(out ulong holder) || !reader.TryReadInt64(out long durationMs))
            return false;
        command = new PauseDeliveryCommand(holder, durationMs);
        return durationMs is >= 0 and <= MaxDurationMs;
    }
}
