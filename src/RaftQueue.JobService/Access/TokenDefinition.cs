using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>The name and permissions of a secret to create.</summary>
/// <param name="Queues">Valid <see cref="QueuePatterns"/>, one per element.</param>
/// <param name="ExpiresAtMs">When the secret expires, in Unix ms, or null for never.</param>
public sealed record TokenDefinition(
    string Name,
    Roles Roles,
    IReadOnlyList<string> Queues,
    bool ReadsPayloads,
    long? ExpiresAtMs
);
