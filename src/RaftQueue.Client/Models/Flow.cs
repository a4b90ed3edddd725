namespace RaftQueue.Client.Models;

/// <summary>Jobs that are connected through <see cref="JobInfo.Parent"/> and <see cref="NewJob.DependsOn"/>.</summary>
/// <param name="Jobs">At most 1,000 jobs, including the one whose flow was requested.</param>
/// <param name="Truncated">Whether the flow is too large to be returned completely.</param>
public sealed record Flow(IReadOnlyList<FlowJob> Jobs, bool Truncated = false);
