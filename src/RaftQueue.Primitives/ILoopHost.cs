namespace RaftQueue.Primitives;

/// <summary>
/// Owns the threads that run loops, so that no layer below the server starts a thread and a simulation can run all loops on one
/// thread.
/// </summary>
public interface ILoopHost
{
    /// <summary>
    /// Starts <paramref name="body"/>. An exception that escapes from it indicates a bug or a failed disk, so the host passes it
    /// to its failure handler, which stops the process.
    /// </summary>
    /// <param name="name">The loop's name, for diagnostics.</param>
    /// <param name="lowPriority">
    /// Whether the loop does background work and should yield to other threads when processors are scarce.
    /// </param>
    ILoopHandle Start(string name, ILoopBody body, bool lowPriority = false);
}
