using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// What the node that received a request knows about the other shards, as far as it concerns the request:
/// <c>[ [ [ pattern, queues, bytes ], … ], [ queue, … ] ; [ [ shard, freeQueues, isNearlyFull ; isOverfull ], … ],
/// areParentsLeased ]</c>. It is sent in the <see cref="CommandEnvelope"/>, and is more recent than the last
/// <see cref="SyncQuotasCommand"/>.
/// </summary>
public sealed class RemoteUsage
{
    private const int RequiredFields = 2;
    private const int RequiredRowFields = 3;

    /// <summary>The usage in all other shards, by the pattern of its quota.</summary>
    public SortedDictionary<string, QuotaUsage> ByPattern { get; } = new(StringComparer.Ordinal);

    /// <summary>The queues of other shards that the request would create.</summary>
    public SortedSet<string> MissingQueues { get; } = new(StringComparer.Ordinal);

    /// <summary>The room in the other shards to which the request adds work. A shard that is not listed has enough.</summary>
    public SortedDictionary<int, ShardRoom> ByShard { get; } = [];

    /// <summary>Whether every job that an enqueue names as a parent, in any shard, is leased.</summary>
    public bool AreParentsLeased { get; set; }

    public void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteArrayHeader(ByPattern.Count);
        foreach ((string pattern, QuotaUsage usage) in ByPattern)
        {
            writer.WriteRecordHeader(RequiredRowFields);
            writer.WriteString(Encoding.ASCII.GetBytes(pattern));
            usage.Write(writer);
        }

        writer.WriteArrayHeader(MissingQueues.Count);
        foreach (string queue in MissingQueues)
            writer.WriteString(Encoding.ASCII.GetBytes(queue));
        if (!record.BeginOptional(ByShard.Count > 0 || AreParentsLeased))
            return;
        writer.WriteArrayHeader(ByShard.Count);
        foreach ((int shard, ShardRoom room) in ByShard)
        {
            RecordWriter row = writer.WriteRecordHeader(RequiredRowFields);
            writer.WriteInt64(shard);
            writer.WriteInt64(room.FreeQueues);
            writer.WriteBool(room.IsNearlyFull);
            if (row.BeginOptional(room.IsOverfull))
                writer.WriteBool(true);
        }

        if (record.BeginOptional(AreParentsLeased))
            writer.WriteBool(true);
    }

    /// <summary>Returns null if the encoding is malformed.</summary>
    public static RemoteUsage? Read(ReadOnlySpan<byte> encoded)
    {
        var read = new RemoteUsage();
        var reader = new MessagePackReader(encoded);
        if (!reader.TryReadRecordHeader(RequiredFields, out int rest) || !reader.TryReadArrayHeader(out int quotas))
            return null;
        for (int i = 0; i < quotas; i++)
        {
            if (!reader.TryReadRecordHeader(RequiredRowFields, out int rowRest) || !reader.TryReadText(out string? pattern))
                return null;
            if (!QuotaUsage.TryRead(ref reader, out QuotaUsage usage) || !reader.TryEndRecord(rowRest))
                return null;
            read.ByPattern[pattern!] = usage;
        }

        if (!reader.TryReadArrayHeader(out int queues))
            return null;
        for (int i = 0; i < queues; i++)
        {
            if (!reader.TryReadText(out string? queue))
                return null;
            read.MissingQueues.Add(queue!);
        }

        if (!reader.TryReadAbsent(ref rest) && !read.TryReadShards(ref reader))
            return null;
        if (!reader.TryReadOptionalFlag(ref rest, out bool areParentsLeased) || !reader.TryEndRecord(rest))
            return null;
        read.AreParentsLeased = areParentsLeased;
        return read;
    }

    private bool TryReadShards(ref MessagePackReader reader)
    {
        if (!reader.TryReadArrayHeader(out int shards))
            return false;
        for (int i = 0; i < shards; i++)
        {
            if (!reader.TryReadRecordHeader(RequiredRowFields, out int rest) || !reader.TryReadInt32(out int shard))
                return false;
            if (!reader.TryReadInt64(out long queues) || !reader.TryReadBool(out bool isNearlyFull))
                return false;
            if (!reader.TryReadOptionalFlag(ref rest, out bool isOverfull) || !reader.TryEndRecord(rest))
                return false;
            ByShard[shard] = new ShardRoom(queues, isNearlyFull, isOverfull);
        }

        return true;
    }
}
