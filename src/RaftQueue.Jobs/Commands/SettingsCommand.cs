using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Sets the <see cref="ReplicatedSettings"/>: <c>[ idempotencyWindowMs, maxIdempotencyKeys, maxQueues, keepMs, keepDeadMs,
/// keepFinished, maxAttempts, leaseMs, stateHighWaterPages, maxOperations, operationJobsPerEntry, horizonMs, pagesPerDistrict,
/// largeStatePages, shards ]</c>.
/// </summary>
public static class SettingsCommand
{
    public static void Write(in MessagePackWriter writer, ReplicatedSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        writer.WriteArrayHeader(ReplicatedSettings.Count);
        foreach (long value in settings.ToArray())
            writer.WriteInt64(value);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ReplicatedSettings settings)
    {
        settings = new ReplicatedSettings();
        Span<long> values = stackalloc long[ReplicatedSettings.Count];
        var reader = new MessagePackReader(body);
        // Entries from earlier versions do not include the number of shards.
        if (!reader.TryReadArrayHeader(out int count) || count is not (ReplicatedSettings.Count or ReplicatedSettings.Count - 1))
            return false;
        foreach (ref long value in values[..count])
        {
            if (!reader.TryReadDuration(out value))
                return false;
        }

        settings = ReplicatedSettings.FromArray(values);
        return values.SequenceEqual(settings.ToArray()) // Rejects a value that was truncated to fit its field.
            && settings.DefaultMaxAttempts >= 1
            && settings.DefaultLeaseMs >= 1
            && settings.OperationJobsPerEntry is >= 1 and <= JobLimits.TimersPerEntry
            && settings.PagesPerDistrict >= 1
            && settings.Shards <= ushort.MaxValue;
    }
}
