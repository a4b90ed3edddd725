using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>A message to another shard, such as follow-up jobs or the status of a dependency.</summary>
public sealed record ModelMessage(ulong Number, ShardId From, ShardId To)
{
    /// <summary>The index of the sender's log entry that created the message.</summary>
    public long Index { get; init; }

    public bool IsDelivered { get; set; }

    /// <summary>
    /// For a message that moves a job to a queue in another shard: the original job and its copy. Null for any other message.
    /// </summary>
    public (ModelJob Job, ModelMove Move)? Moved { get; init; }

    /// <summary>
    /// For a message that sends a dead job to a dead letter queue: the dead job and its copy, whose queue determines the target
    /// shard. Null for any other message.
    /// </summary>
    public (ModelJob Job, ModelDeadLetter Letter)? Dead { get; init; }

    /// <summary>For a message about a changed <c>deadLetterQueue</c>: that queue, which determines the target shard.</summary>
    public string? Named { get; init; }

    /// <summary>
    /// For a message with follow-up jobs: the dependencies of each. A reference to a job of the sender has become that job's id,
    /// with slot 1 because the model does not know the slot.
    /// </summary>
    public IReadOnlyList<IReadOnlyList<Dependency>>? DependenciesOfFollowUps { get; init; }

    /// <summary>The key by which the receiving shard deduplicates the message.</summary>
    public Int128 Key => (Int128)Number | ((Int128)From.Value << 96);
}
