using System.Text;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>Makes quotas and the limit on queues count across shards, by the state that this node has applied.</summary>
public static class QuotaCommands
{
    /// <summary>
    /// Adds the <see cref="RemoteUsage"/> to a command that adds work to <paramref name="queues"/>, if it matters. The shard
    /// makes the decision, because only it can recognize a repeated request or a duplicate job, neither of which is new work.
    /// </summary>
    public static ReadOnlyMemory<byte> WithRemoteUsage(
        this Node node,
        ShardId shard,
        ReadOnlyMemory<byte> body,
        params ReadOnlySpan<byte[]> queues
    ) => node.WithRemoteUsage(shard, body, areParentsLeased: false, queues);

    /// <summary>Also reports <see cref="RemoteUsage.AreParentsLeased"/>.</summary>
    public static ReadOnlyMemory<byte> WithRemoteUsage(
        this Node node,
        ShardId shard,
        ReadOnlyMemory<byte> body,
        bool areParentsLeased,
        params ReadOnlySpan<byte[]> queues
    )
    {
        QuotaTable table = node.QuotasOf(shard);
        if (!areParentsLeased && (node.Shards.Count == 1 || (table.IsEmpty && !MayLackRoomElsewhere(node, shard, queues))))
            return body;
        var usage = new RemoteUsage { AreParentsLeased = areParentsLeased };
        QuotaTable[] others = [.. node.Shards.Where(other => other != shard).Select(node.QuotasOf)];
        foreach (byte[] queue in queues)
        {
            QuotaRow[] rows = table.Matching(queue);
            foreach (QuotaRow row in rows.Where(row => !usage.ByPattern.ContainsKey(row.Quota.Pattern)))
                usage.ByPattern.Add(row.Quota.Pattern, QuotaTable.Sum(others, row.Quota.Pattern));
            ShardId target = QueueName.ShardOf(queue, node.Shards.Count);
            bool isMissing = target != shard && !node.HasQueue(queue);
            if (isMissing || (target != shard && (rows.Length > 0 || node.StoreOf(target).Size.IsOverfull)))
                usage.ByShard[target.Value] = node.StoreOf(target).Room;
            if (isMissing)
                usage.MissingQueues.Add(Encoding.ASCII.GetString(queue));
        }

        if (usage.ByPattern.Count == 0 && usage.ByShard.Count == 0 && !areParentsLeased)
            return body;
        using var encoded = new PooledBuffer(256);
        usage.Write(new MessagePackWriter(encoded));
        return CommandEnvelope.WithRemoteUsage(body.Span, encoded.WrittenSpan);
    }

    /// <summary>
    /// Checks work in advance that takes several commands, and that must therefore not be refused halfway. It needs each of the
    /// distinct <paramref name="queues"/> to exist, and <paramref name="bytes"/> in the quotas of any of them.
    /// </summary>
    public static ResultCode CheckQuotas(this Node node, long bytes, params byte[][] queues)
    {
        QuotaTable[] tables = [.. node.Shards.Select(node.QuotasOf)];
        var byQuota = queues.SelectMany(queue => tables[0].Matching(queue).Select(row => (row.Quota, Queue: queue)));
        foreach (IGrouping<Quota, byte[]> matches in byQuota.GroupBy(match => match.Quota, match => match.Queue))
        {
            QuotaUsage used = QuotaTable.Sum(tables, matches.Key.Pattern);
            int created = matches.Count(queue => !node.HasQueue(queue));
            if (created > 0 && used.Queues + created > matches.Key.MaxQueues)
                return ResultCode.QueueQuotaExceeded;
            if (bytes > 0 && used.Bytes + bytes > matches.Key.MaxBytes)
                return ResultCode.ByteQuotaExceeded;
        }

        return ResultCode.Ok;
    }

    private static bool MayLackRoomElsewhere(Node node, ShardId shard, ReadOnlySpan<byte[]> queues)
    {
        foreach (byte[] queue in queues)
        {
            ShardId target = QueueName.ShardOf(queue, node.Shards.Count);
            if (target != shard && (!node.HasQueue(queue) || node.StoreOf(target).Size.IsOverfull))
                return true;
        }

        return false;
    }
}
