namespace RaftQueue.Jobs;

/// <summary>Why a dependency keeps one dependent from running, most severe first. The numbers are stored in pages.</summary>
internal enum UnmetDependency : byte
{
    None = 0,
    Lost = 1,
    Failed = 2,
    Pending = 3,

    /// <summary>
    /// Like <see cref="Pending"/>, for a job with <c>onDependencyFailure: run</c> that was cancelled while it waited for the
    /// dependency. Cancelling the dependency then makes it <see cref="Failed"/> instead of met.
    /// </summary>
    MustRun = 4,

    /// <summary>
    /// A second entry for a <see cref="Failed"/> or <see cref="Lost"/> dependency that is a rejected event or depends on one.
    /// </summary>
    Rejected = 5,
}
