using System.Text.Json.Serialization;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers;

/// <summary>
/// A lease that was returned to a client. Times are cluster time in Unix ms; <see cref="LeaseMs"/> is the granted duration.
/// </summary>
public sealed record Grant(
    JobId Job,
    ulong Fence,
    string Queue,
    string Payload,
    long RunAtMs,
    long Attempt,
    long Version,
    long ExpiresAtMs,
    long LeaseMs
)
{
    public string? Group { get; init; }

    /// <summary>The attempts that have failed since the job last progressed.</summary>
    public long Failures { get; init; } = Attempt - 1;

    /// <inheritdoc cref="JobSnapshot.ResumeState"/>
    public string? ResumeState { get; init; }

    [JsonIgnore]
    public IReadOnlyList<SeenDependency> Dependencies { get; init; } = [];

    public override string ToString() =>
        $"lease {Fence} of job {Job} in {Queue} (attempt {Attempt}, payload {Payload}, due at {RunAtMs}, until {ExpiresAtMs})";
}
