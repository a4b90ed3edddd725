namespace RaftQueue.Primitives;

/// <summary>A handle to a running loop. Thread-safe.</summary>
public interface ILoopHandle
{
    /// <summary>Whether the loop's own thread is running the body, or is about to.</summary>
    bool IsBusy => false;

    /// <summary>Schedules the body to run soon. A wakeup during a run is not lost, but causes another run.</summary>
    void Wake();

    /// <summary>
    /// Like <see cref="Wake"/>, but may do nothing if the body is already scheduled to run by the monotonic time
    /// <paramref name="microseconds"/>.
    /// </summary>
    void WakeBy(long microseconds) => Wake();

    /// <summary>
    /// Like <see cref="Wake"/>, but may run the body once on the calling thread, which saves a thread wakeup. The body must never
    /// block, and the caller must hold no lock. An exception from the body goes to the usual failure handler, not to the caller.
    /// </summary>
    void RunInline() => Wake();

    /// <summary>Stops the loop, and waits for the current <c>RunOnce</c> call of its body to finish. Idempotent.</summary>
    void Stop();
}
