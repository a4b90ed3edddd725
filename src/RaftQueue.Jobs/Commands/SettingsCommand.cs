using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// Sets the <see cref="ReplicatedSettings"/>: <c>[ idempotencyWindowMs, maxIdempotencyKeys, maxQueues, keepMs, keepDeadMs,
/// keepFinished, maxAttempts, leaseMs, stateHighWaterPages, maxOperations, operationJobsPerEntry, horizonMs, pagesPerDistrict,
/// largeStatePages, shards ; isKeepDeadSet ]</c>.
/// </summary>
public static class SettingsCommand
{
    // Any further settings are optional, and 0 if absent.
    private const int RequiredFields = 15;

    public static void Write(in MessagePackWriter writer, ReplicatedSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        long[] values = settings.ToArray();
        for (int i = 0; i < values.Length; i++)
        {
            if (i < RequiredFields || record.BeginOptional(values[i] != 0))
                writer.WriteInt64(values[i]);
        }
    }

    public static bool TryRead(ReadOnlySpan<byte> body, out ReplicatedSettings settings)
    {
        settings = new ReplicatedSettings();
        Span<long> values = stackalloc long[ReplicatedSettings.Count];
        var reader = new MessagePackReader(body);
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest))
            return false;
        for (int i = 0; i < values.Length; i++)
        {
            if (i >= RequiredFields && reader.TryReadAbsent(ref rest))
                values[i] = 0;
            else if (!reader.TryReadDuration(out values[i]))
                return false;
        }

        settings = ReplicatedSettings.FromArray(values);
        return values.SequenceEqual(settings.ToArray()) // Rejects a value that was truncated to fit its field.
            && settings.DefaultMaxAttempts >= 1
            && settings.DefaultLeaseMs >= 1
            && settings.OperationJobsPerEntry is >= 1 and <= JobLimits.TimersPerEntry
            && settings.PagesPerDistrict >= 1
            && settings.Shards <= ushort.MaxValue
            && reader.TryEndRecord(rest);
    }
}
