namespace RaftQueue.Primitives;

/// <summary>
/// The work of one loop (replica, apply, log or checkpoint). Only one thread runs it at a time: usually a dedicated thread in
/// production, and the simulation's single thread in tests.
/// </summary>
public interface ILoopBody
{
    /// <summary>
    /// Performs one bounded slice of work and returns the <see cref="IClock.MonotonicMicroseconds"/> time at which it should run
    /// again. The current or an earlier time means immediately, and <see cref="Never"/> means only after
    /// <see cref="ILoopHandle.Wake"/> is called.
    /// </summary>
    long RunOnce();

    /// <summary>The return value for a loop that should run again only when it is woken.</summary>
    public const long Never = long.MaxValue;
}
