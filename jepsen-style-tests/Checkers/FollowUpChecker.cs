using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// P13 for jobs that follow one of another shard, and for word of jobs that others there depend on: each message is taken there once, and before it is
/// forgotten here. O(n).
/// </summary>
public static class FollowUpChecker
{
    /// <summary>Checks, and returns how many messages were taken.</summary>
    public static int Check(RunRecord record)
    {
        ArgumentNullException.ThrowIfNull(record);
        IReadOnlyList<TruthShard> shards = record.Truth?.Shards ?? [];
        foreach (ModelMessage message in shards.SelectMany(shard => shard.Sent))
        {
            ShardId to = message.Dead is { } dead
                ? QueueName.ShardOf(Encoding.UTF8.GetBytes(dead.Letter.Queue), shards.Count)
                : message.To;
            long[] taken =
                [.. shards[to.Value].Received.Where(received => received.Key == message.Key).Select(received => received.At)];
            string name = $"message {message.Number} of shard {message.From.Value} to {to.Value}";
            Require.That(taken.Length > 0 || !message.IsDelivered, $"P13: {name} was forgotten, and not taken there");
            Require.That(taken.Length < 2, $"P13: {name} was taken {taken.Length} times");
        }

        return shards.Sum(shard => shard.Received.Count);
    }
}
