using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>A message to another shard, such as follow-up jobs or the status of a dependency.</summary>
public sealed record ModelMessage(ulong Number, ShardId From, ShardId To)
{
    public bool IsDelivered { get; set; }

    /// <summary>The moved job and its copy; null for any other message.</summary>
    public (ModelJob Job, ModelMove Move)? Moved { get; init; }

    /// <summary>The dead job and its copy; null for any other message. The copy's queue determines the target shard.</summary>
    public (ModelJob Job, ModelDeadLetter Letter)? Dead { get; init; }

    /// <summary>The key by which the receiving shard deduplicates the message.</summary>
    public Int128 Key => (Int128)Number | ((Int128)From.Value << 96);
}
