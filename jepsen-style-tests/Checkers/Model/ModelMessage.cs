using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Model;

/// <summary>Something for another shard: follow-up jobs, or word of jobs that others depend on.</summary>
public sealed record ModelMessage(ulong Number, ShardId From, ShardId To)
{
    public bool IsDelivered { get; set; }

    /// <summary>The job that was moved and goes on there, and as what; null for any other message.</summary>
    public (ModelJob Job, ModelMove Move)? Moved { get; init; }

    /// <summary>The dead job and its copy; null for any other message. The copy's queue decides the target shard.</summary>
    public (ModelJob Job, ModelLetter Letter)? Dead { get; init; }

    /// <summary>Under which the other shard takes it, once.</summary>
    public Int128 Key => (Int128)Number | ((Int128)From.Value << 96);
}
