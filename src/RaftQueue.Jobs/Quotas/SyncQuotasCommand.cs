using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// Gives a shard the first shard's quotas, each with its usage in all other shards:
/// <c>[ envelope, version, [ [ quota, queues, bytes ], … ] ; isDiskLow ]</c>. The patterns are in ordinal order. A shard that has
/// a higher <see cref="QuotaTable.Version"/> ignores the command.
/// </summary>
public sealed record SyncQuotasCommand(ulong Version, IReadOnlyList<(Quota Quota, QuotaUsage Remote)> Rows)
{
    private const int RequiredFields = 3;
    private const int RequiredRowFields = 3;

    /// <summary>A change in usage is sent once it exceeds the room that is left, divided by this number.</summary>
    private const int Precision = 8;

    /// <summary>Whether the shard's leader rejects new work for lack of disk space.</summary>
    public bool IsDiskLow { get; init; }

    /// <summary>Returns the command for a shard, given one node's tables of all shards.</summary>
    public static SyncQuotasCommand For(ShardId shard, IReadOnlyList<QuotaTable> tables)
    {
        QuotaTable[] others = [.. tables.Where((_, index) => index != shard.Value)];
        return new(tables[0].Version, [.. tables[0].Rows.Select(row => (row.Quota, QuotaTable.Sum(others, row.Quota.Pattern)))])
        {
            IsDiskLow = tables[shard.Value].IsDiskLow,
        };
    }

    /// <summary>
    /// Returns whether the command is worth a log entry in the shard that has <paramref name="table"/>. Far from a bound, that is
    /// rarely the case. Near it, every change counts.
    /// </summary>
    public bool IsNeededBy(QuotaTable table)
    {
        if (Version != table.Version || Rows.Count != table.Rows.Count || (Rows.Count > 0 && IsDiskLow != table.IsDiskLow))
            return Version >= table.Version;
        foreach (((Quota quota, QuotaUsage remote), QuotaRow row) in Rows.Zip(table.Rows))
        {
            QuotaUsage used = row.Local + remote;
            if (Matters(remote.Queues - row.Remote.Queues, quota.MaxQueues - used.Queues))
                return true;
            if (Matters(remote.Bytes - row.Remote.Bytes, quota.MaxBytes - used.Bytes))
                return true;
        }

        return false;

        static bool Matters(long change, long? room) => room is { } left && Math.Abs(change) * Precision > Math.Abs(left);
    }

    public byte[] Encode()
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        RecordWriter record = default(CommandEnvelope).WriteStart(writer, RequiredFields);
        writer.WriteUInt64(Version);
        writer.WriteArrayHeader(Rows.Count);
        foreach ((Quota quota, QuotaUsage remote) in Rows)
        {
            writer.WriteRecordHeader(RequiredRowFields);
            quota.Write(writer);
            remote.Write(writer);
        }

        if (record.BeginOptional(IsDiskLow))
            writer.WriteBool(true);
        return body.WrittenSpan.ToArray();
    }

    /// <summary>Returns null if the command is malformed.</summary>
    public static SyncQuotasCommand? Read(ReadOnlySpan<byte> body)
    {
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _))
            return null;
        if (!reader.TryReadUInt64(out ulong version) || !reader.TryReadArrayHeader(out int count) || count > JobLimits.MaxQuotas)
            return null;
        var rows = new (Quota Quota, QuotaUsage Remote)[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadRecordHeader(RequiredRowFields, out int rowRest) || Quota.Read(ref reader) is not { } quota)
                return null;
            if (!QuotaUsage.TryRead(ref reader, out QuotaUsage remote) || !reader.TryEndRecord(rowRest))
                return null;
            if (i > 0 && string.CompareOrdinal(rows[i - 1].Quota.Pattern, quota.Pattern) >= 0)
                return null;
            rows[i] = (quota, remote);
        }

        bool isDiskLow = false;
        return (reader.TryReadAbsent(ref rest) || reader.TryReadBool(out isDiskLow)) && reader.TryEndRecord(rest)
            ? new SyncQuotasCommand(version, rows) { IsDiskLow = isDiskLow }
            : null;
    }
}
