using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>
/// A secret, and when it was last used in Unix ms. The time is accurate to a minute, and null for an unused secret.
/// </summary>
public sealed record TokenUsage(AccessToken Token, long? LastUsedAtMs);
