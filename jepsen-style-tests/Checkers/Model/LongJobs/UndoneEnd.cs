using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A job had a final state from one log index to another, at which it was retried or acked late.</summary>
public sealed record UndoneEnd(JobState State, long FromIndex, long ThroughIndex, bool IsLateAck)
{
    /// <summary>The log index by which all dependents in the job's shard had been notified, or null until then.</summary>
    public long? NotifiedIndex { get; set; }
}
