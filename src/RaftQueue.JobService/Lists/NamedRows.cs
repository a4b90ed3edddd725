using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// A listing across all shards, ordered by name, such as that of queues or schedules. Each row is an array that starts with its
/// name.
/// </summary>
public static class NamedRows
{
    /// <summary>
    /// The approximate maximum size of one page of a listing. A size limit is needed because individual rows can be large. The
    /// row that crosses this size is the last one included.
    /// </summary>
    private const int PageBytes = 512 * 1024;

    private const int RowsPerStep = 1_000;

    /// <summary>Writes consecutive rows after a name, until it reaches the row limit or the byte limit.</summary>
    internal delegate int WriteRows(JobStore store, ReadOnlySpan<byte> afterName, int limit, int maxBytes, PooledBuffer into);

    /// <summary>
    /// Reads the first rows whose names sort after <c>after</c> from each shard. <c>Merge</c> combines them into one page of the
    /// listing. If <paramref name="isVisible"/> is set, other rows are skipped.
    /// </summary>
    internal static Task<ReadOutcome[]> ReadAsync(
        Node node,
        ReadConsistency consistency,
        byte[] after,
        int limit,
        Func<ReadOnlySpan<byte>, bool>? isVisible,
        WriteRows writeRows
    ) =>
        Task.WhenAll(
            node.Shards.Select(shard =>
                isVisible is null
                    ? ReadShardAsync(node, shard, consistency, (after, limit + 1, writeRows)).AsTask()
                    : ReadVisibleAsync(node, shard, consistency, (after, limit + 1, writeRows), isVisible)
            )
        );

    internal static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> row)
    {
        var reader = new MessagePackReader(row);
        bool hasName = reader.TryReadRecordHeader(1, out _) & reader.TryReadString(out ReadOnlySpan<byte> name);
        Invariant.That(hasName, "a row in a listing has a name");
        return name;
    }

    private static ValueTask<ReadOutcome> ReadShardAsync(
        Node node,
        ShardId shard,
        ReadConsistency consistency,
        (byte[] After, int Count, WriteRows Write) rows
    ) => node.ReadAsync(shard, consistency, rows, static (store, rows, into) =>
        {
            rows.Write(store, rows.After, rows.Count, PageBytes, into);
            return true;
        });

    /// <summary>Reads in steps until the page is full, so that neither its length nor its cursor reveals a skipped row.</summary>
    private static async Task<ReadOutcome> ReadVisibleAsync(
        Node node,
        ShardId shard,
        ReadConsistency consistency,
        (byte[] After, int Count, WriteRows Write) rows,
        Func<ReadOnlySpan<byte>, bool> isVisible
    )
    {
        using var visible = new PooledBuffer();
        for (int missing = rows.Count; ; consistency = ReadConsistency.Stale)
        {
            ReadOutcome read = await ReadShardAsync(node, shard, consistency, rows with { Count = RowsPerStep })
                .ConfigureAwait(false);
            if (!read.Decided)
                return read;
            var reader = new MessagePackReader(read.Result.Span);
            while (missing > 0 && visible.Length < PageBytes && reader.TryReadRaw(out ReadOnlySpan<byte> row))
            {
                rows.After = NameOf(row).ToArray();
                if (!isVisible(row))
                    continue;
                visible.Write(row);
                missing--;
            }

            if (read.Result.IsEmpty || missing == 0 || visible.Length >= PageBytes)
                return read with { Result = visible.WrittenSpan.ToArray() };
        }
    }

    /// <summary>
    /// Merges the shards' rows into one page, ordered by name. If a shard reached the size limit, the page ends at that shard's
    /// last row, because its unread rows could sort before those of other shards.
    /// </summary>
    public static (IReadOnlyList<Row> Rows, bool HasMore) Merge(ReadOutcome[] reads, int limit)
    {
        var rows = new List<Row>();
        string? end = null;
        foreach (ReadOutcome read in reads)
        {
            int start = 0;
            while (start < read.Result.Length)
            {
                var reader = new MessagePackReader(read.Result.Span[start..]);
                Invariant.That(reader.TryReadRaw(out ReadOnlySpan<byte> row), "a row in a listing can be read");
                rows.Add(new Row(Encoding.UTF8.GetString(NameOf(row)), read.Shard, read.Result.Slice(start, reader.Position)));
                start += reader.Position;
            }

            if (start >= PageBytes && (end is null || string.CompareOrdinal(rows[^1].Name, end) < 0))
                end = rows[^1].Name;
        }

        rows.Sort(static (left, right) => string.CompareOrdinal(left.Name, right.Name));
        int complete = end is null ? rows.Count : rows.FindIndex(row => row.Name == end) + 1;
        int count = Math.Min(limit, complete);
        return (rows[..count], end is not null || rows.Count > count);
    }

    /// <summary>A queue or schedule, as encoded by the state machine.</summary>
    public sealed record Row(string Name, ShardId Shard, ReadOnlyMemory<byte> Encoded);
}
