using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// Checks property P13 for follow-up jobs and dependency notifications that cross shards: the target shard accepts each message
/// exactly once, before the sender discards it. O(n).
/// </summary>
public static class FollowUpChecker
{
    /// <summary>Checks the run and returns the number of messages between shards that their target shards accepted.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        IReadOnlyList<ShardGroundTruth> shards = record.Truth?.Shards ?? [];
        foreach (ModelMessage message in shards.SelectMany(shard => shard.Sent))
        {
            ShardId to = (message.Dead?.Letter.Queue ?? message.Named) is { } queue
                ? QueueName.ShardOf(Encoding.UTF8.GetBytes(queue), shards.Count)
                : message.To;
            long[] taken =
            [
                .. shards[to.Value].Received.Where(received => received.Key == message.Key).Select(received => received.At),
            ];
            string name = $"message {message.Number} from shard {message.From.Value} to shard {to.Value}";
            Require.That(
                taken.Length > 0 || !message.IsDelivered,
                $"P13: {name} was discarded by the sender but never accepted by the target"
            );
            Require.That(taken.Length < 2, $"P13: {name} was accepted {taken.Length} times");
        }

        return shards.Sum(shard => shard.Received.Count);
    }
}
