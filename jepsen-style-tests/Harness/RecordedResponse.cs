using System.Globalization;
using System.Text;
using RaftQueue.Primitives;

namespace RaftQueue.Harness;

/// <summary>The response to an HTTP request. It is empty if the connection failed or the request timed out.</summary>
/// <param name="Status">The status code, or 0 if there was no response.</param>
/// <param name="Position">The first shard and index in <c>RaftQueue-Index</c>, if any. A listing has one per shard.</param>
/// <param name="Replayed">Whether the response replays the original outcome of an idempotency key.</param>
internal sealed record RecordedResponse(
    int Status,
    (ShardId Shard, LogIndex Index)? Position,
    bool Replayed,
    ReadOnlyMemory<byte> Body
)
{
    private const string IndexHeader = "RaftQueue-Index";

    private const string ReplayedHeader = "Idempotency-Replayed";

    public static RecordedResponse None { get; } = new(0, null, false, default);

    /// <summary>Parses a response from its status line, headers and body.</summary>
    public static RecordedResponse Read(int status, ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        (ShardId, LogIndex)? position = null;
        bool replayed = false;
        foreach (string line in Encoding.ASCII.GetString(head).Split("\r\n"))
        {
            int colon = line.IndexOf(':', StringComparison.Ordinal);
            if (colon < 0)
                continue;
            string name = line[..colon];
            if (name.Equals(IndexHeader, StringComparison.OrdinalIgnoreCase))
                position = ParsePosition(line[(colon + 1)..].Trim());
            else if (name.Equals(ReplayedHeader, StringComparison.OrdinalIgnoreCase))
                replayed = true;
        }

        return new RecordedResponse(status, position, replayed, body.ToArray());
    }

    private static (ShardId, LogIndex)? ParsePosition(string text)
    {
        string[] parts = text.Split(',')[0].Split(':');
        return
            parts.Length == 2
            && ushort.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ushort shard)
            && long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out long index)
            ? (new ShardId(shard), new LogIndex(index))
            : null;
    }
}
