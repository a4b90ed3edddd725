using System.Diagnostics.CodeAnalysis;

namespace RaftQueue.JobService;

/// <summary>
/// Ends the waits of callers without a token once the cluster has one. The state machine ends only the waits of revoked tokens.
/// Thread-safe.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer.")]
public sealed class AnonymousWaits
{
    private CancellationTokenSource _current = new();

    /// <summary>Ends the current waits. Call this regularly while <see cref="AccessService.HasTokens"/> is true.</summary>
    public void End() => Interlocked.Exchange(ref _current, new CancellationTokenSource()).Cancel();

    /// <summary>
    /// Returns a source that <paramref name="aborted"/> and <see cref="End"/> cancel, or null if the request is not an anonymous
    /// wait.
    /// </summary>
    internal CancellationTokenSource? Watch(Caller caller, long waitMs, CancellationToken aborted) =>
        caller.IsAnonymous && waitMs > 0
            ? CancellationTokenSource.CreateLinkedTokenSource(aborted, Volatile.Read(ref _current).Token)
            : null;
}
