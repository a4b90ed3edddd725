namespace RaftQueue.Jobs;

/// <summary>The result of <see cref="JobPages.Write"/>.</summary>
/// <param name="Jobs">The number of jobs that were written.</param>
/// <param name="Next">Where the next step begins, or null at the end of the shard.</param>
/// <param name="IsLost">Whether the step did nothing, because the node can no longer find its position.</param>
public readonly record struct WalkStep(int Jobs, WalkPosition? Next, bool IsLost = false);
