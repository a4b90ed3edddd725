using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>What counts toward a <see cref="Quota"/>. It is encoded as two consecutive integers.</summary>
public readonly record struct QuotaUsage(long Queues, long Bytes)
{
    public static QuotaUsage operator +(QuotaUsage left, QuotaUsage right) =>
        new(left.Queues + right.Queues, left.Bytes + right.Bytes);

    internal void Write(in MessagePackWriter writer)
    {
        writer.WriteInt64(Queues);
        writer.WriteInt64(Bytes);
    }

    internal static bool TryRead(scoped ref MessagePackReader reader, out QuotaUsage usage)
    {
        bool isRead = reader.TryReadInt64(out long queues) & reader.TryReadInt64(out long bytes);
        usage = new QuotaUsage(queues, bytes);
        return isRead && queues is >= 0 and <= Quota.MaxValue && bytes is >= 0 and <= Quota.MaxValue;
    }
}
