using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>What a restored backup contains.</summary>
/// <param name="Secrets">The secrets of the backup's access tokens, whether or not they were restored.</param>
public sealed record RestoreReport(long Jobs, IReadOnlyList<AccessToken> Secrets);
