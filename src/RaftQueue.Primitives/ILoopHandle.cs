namespace RaftQueue.Primitives;

/// <summary>A running loop. Safe from any thread.</summary>
public interface ILoopHandle
{
    /// <summary>Lets the body run soon. A wake during a run is not lost: the body runs once more.</summary>
    void Wake();

    /// <summary>
    /// As <see cref="Wake"/>, but where the body is going to run by <paramref name="microseconds"/> (monotonic) anyway, that will do.
    /// </summary>
    void WakeBy(long microseconds) => Wake();

    /// <summary>
    /// As <see cref="Wake"/>, but the calling thread may run the body once itself, which saves waking a thread. Only for a body that never
    /// waits, and a caller that holds no lock. An exception of the body goes where it always goes, not to the caller.
    /// </summary>
    void RunHere() => Wake();

    /// <summary>Ends the loop after the slice under way and waits for it. Idempotent.</summary>
    void Stop();
}
