using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>One entry of <c>dependsOn</c> in a request that took effect.</summary>
/// <param name="Job">The job that waits.</param>
/// <param name="Dependency">The job that it waits for. Null for a reference to a duplicate whose id no client received.</param>
/// <param name="Call">The call that created, replaced or released <paramref name="Job"/>.</param>
internal sealed record DependencyEdge(JobId Job, JobId? Dependency, bool RunsAfterFailure, Operation Call)
{
    /// <summary>Whether the job has had the dependency since it was created.</summary>
    public bool IsOriginal { get; init; }

    /// <summary>The payload that the request gave the job, or an empty string.</summary>
    public string Payload { get; init; } = "";

    /// <summary>Whether a release of the job added the dependency.</summary>
    public bool IsWait => !IsOriginal && Call.Kind == OperationKind.Release;

    /// <summary>Returns whether the job had the dependency when a lease was granted.</summary>
    public bool Precedes(Operation lease, Grant grant) =>
        IsOriginal || (IsWait ? Call.Fence < grant.Fence : Call.Index < lease.Index);
}
