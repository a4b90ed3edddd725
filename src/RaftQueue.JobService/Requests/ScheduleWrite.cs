using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>What all requests that change a schedule or run it have in common.</summary>
/// <param name="Name">A valid name.</param>
public sealed record ScheduleWrite(byte[] Name, IdempotencyKey? Key = null, WriteCondition Condition = default);
