using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Withholds one permit of a named limit from all other queues and shards, until the queue starts a job under that limit or the
/// duration ends: <c>[ limit, queue, durationMs ]</c>. It replaces the limit's previous turn. The names are UTF-8.
/// </summary>
public sealed record ReserveTurnCommand(byte[] Limit, byte[] Queue, long DurationMs)
{
    private const int RequiredFields = 3;

    public byte[] Encode()
    {
        using var body = new PooledBuffer();
        var writer = new MessagePackWriter(body);
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteString(Limit.AsSpan());
        writer.WriteString(Queue.AsSpan());
        writer.WriteInt64(DurationMs);
        return body.WrittenSpan.ToArray();
    }

    /// <summary>Returns null if the body is malformed.</summary>
    public static ReserveTurnCommand? Read(ReadOnlySpan<byte> body)
    {
        var reader = new MessagePackReader(body);
        return
            reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadQueueName(out ReadOnlySpan<byte> limit)
            && reader.TryReadQueueName(out ReadOnlySpan<byte> queue)
            && reader.TryReadDuration(out long durationMs)
            && reader.TryEndRecord(rest)
            ? new ReserveTurnCommand(limit.ToArray(), queue.ToArray(), durationMs)
            : null;
    }
}
