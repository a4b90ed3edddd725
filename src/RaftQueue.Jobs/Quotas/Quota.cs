using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A bound on the queues that match a pattern, across all shards: <c>[ pattern, maxQueues|nil, maxBytes|nil ]</c>. See
/// docs/internals/architecture.md#features-that-span-shards.
/// </summary>
/// <param name="Pattern">A queue name, or a prefix followed by <c>*</c>.</param>
/// <param name="MaxQueues">The maximum number of matching queues, or null for no bound.</param>
/// <param name="MaxBytes">The maximum number of bytes that the matching queues store, or null for no bound.</param>
public sealed record Quota(string Pattern, long? MaxQueues, long? MaxBytes)
{
    /// <summary>The largest bound or usage, which keeps sums from overflowing and is exact as a JSON number.</summary>
    public const long MaxValue = (1L << 53) - 1;

    private const int RequiredFields = 3;

    public bool IsPrefix => Pattern.EndsWith('*');

    /// <summary>The pattern without its wildcard.</summary>
    internal byte[] Stem() => Encoding.ASCII.GetBytes(Pattern.TrimEnd('*'));

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(Encoding.ASCII.GetBytes(Pattern));
        writer.WriteInt64OrNil(MaxQueues);
        writer.WriteInt64OrNil(MaxBytes);
    }

    /// <summary>Returns null if the encoding is malformed.</summary>
    public static Quota? Read(scoped ref MessagePackReader reader) =>
        reader.TryReadRecordHeader(RequiredFields, out int rest)
        && reader.TryReadString(out ReadOnlySpan<byte> pattern)
        && QueuePatterns.IsValidPattern(pattern)
        && reader.TryReadInt64OrNil(out long? maxQueues)
        && reader.TryReadInt64OrNil(out long? maxBytes)
        && (maxQueues, maxBytes) is (null or (>= 0 and <= MaxValue), null or (>= 0 and <= MaxValue))
        && reader.TryEndRecord(rest)
            ? new Quota(Encoding.ASCII.GetString(pattern), maxQueues, maxBytes)
            : null;
}
