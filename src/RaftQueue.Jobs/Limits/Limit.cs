using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The setting of a named limit, encoded as <c>[ concurrency|nil, rate|nil, isClusterWide ]</c> with the rate as a map (see
/// <see cref="RateLimit.TryRead"/>).
/// </summary>
/// <param name="Concurrency">The maximum number of concurrently running jobs (0 or more), or null for no limit.</param>
/// <param name="Rate">The maximum rate of job starts, or null for no limit.</param>
/// <param name="IsClusterWide">
/// Whether the limit applies across all shards (<c>scope: cluster</c>). The shard that its name hashes to then counts the
/// permits, and other shards request a permit from it before a job starts.
/// </param>
public sealed record Limit(long? Concurrency, RateLimit? Rate, bool IsClusterWide = false)
{
    private const int RequiredFields = 3;

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteInt64OrNil(Concurrency);
        if (Rate is null)
            writer.WriteNil();
        else
            Rate.Write(writer);
        writer.WriteBool(IsClusterWide);
    }

    /// <summary>Reads an encoded limit. Returns false if the array is malformed or a value is out of range.</summary>
    public static bool TryRead(scoped ref MessagePackReader reader, out Limit limit)
    {
        RateLimit? rate = null;
        bool isClusterWide = false;
        bool isRead =
            reader.TryReadRecordHeader(RequiredFields, out int rest) & reader.TryReadInt64OrNil(out long? concurrency)
            && concurrency is null or >= 0
            && (reader.TryReadNil() || RateLimit.TryRead(ref reader, out rate))
            && reader.TryReadBool(out isClusterWide)
            && reader.TryEndRecord(rest);
        limit = new Limit(concurrency, rate, isClusterWide);
        return isRead;
    }
}
