using RaftQueue.Checkers;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation;

/// <summary>
/// Detects livelock (P11). In virtual time, a loop that never idles or messages that trigger each other would stall a run
/// forever, so the work per time window is limited.
/// </summary>
internal sealed class LivelockGuard(FakeClock clock)
{
    /// <summary>
    /// The number of events per time window above which the run counts as livelocked. A busy cluster processes only a few
    /// thousand.
    /// </summary>
    public const long MaxEvents = 2_000_000;

    private const long WindowMicroseconds = 100_000;

    private long _windowEnds;
    private long _done;

    /// <summary>Counts one event. <paramref name="source"/> describes its source if the limit is exceeded.</summary>
    public void RecordEvent(Func<string> source)
    {
        if (clock.MonotonicMicroseconds >= _windowEnds)
        {
            _windowEnds = clock.MonotonicMicroseconds + WindowMicroseconds;
            _done = 0;
        }

        if (++_done <= MaxEvents)
            return;
        Require.That(
            false,
            $"P11: {MaxEvents} events occurred within {WindowMicroseconds / 1000} ms of virtual time, the last in {source()}"
        );
    }
}
