namespace RaftQueue.Client.Models;

/// <summary>A scheduled run that was skipped because the queue rejected the job.</summary>
/// <param name="At">The time of the rejection.</param>
/// <param name="Code">The error code that an enqueue would have returned.</param>
/// <param name="Detail">A description of the error.</param>
public sealed record ScheduleError(DateTimeOffset At, string Code, string Detail);
