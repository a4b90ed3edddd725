using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Wraps one of the node's loops. An exception in the loop stops the node: it is passed to <paramref name="failed"/> and then
/// rethrown to the loop host.
/// </summary>
internal sealed class NodeLoop(string name, ILoopBody body, IClock clock, Action<Exception> failed) : ILoopBody
{
    private const long WindowMicroseconds = 60_000_000;
    private const long NotRunning = long.MaxValue;

    private long _longest;
    private long _longestAt;
    private long _runningSince = NotRunning;

    /// <summary>
    /// The loop's name and the duration of its longest recent iteration. The running iteration counts too, because a hung loop
    /// never finishes it. May be read from any thread.
    /// </summary>
    public LoopStatus Status
    {
        get
        {
            long now = clock.MonotonicMicroseconds;
            long running = now - Math.Min(now, Volatile.Read(ref _runningSince));
            return new LoopStatus(name, Math.Max(running, IsOld(now) ? 0 : Volatile.Read(ref _longest)));
        }
    }

    public long RunOnce()
    {
        long begin = clock.MonotonicMicroseconds;
        Volatile.Write(ref _runningSince, begin);
        try
        {
            return body.RunOnce();
        }
        catch (Exception exception)
        {
            failed(exception);
            throw;
        }
        finally
        {
            RecordIteration(begin, clock.MonotonicMicroseconds);
            Volatile.Write(ref _runningSince, NotRunning);
        }
    }

    private void RecordIteration(long begin, long end)
    {
        if (end - begin < _longest && !IsOld(end))
            return;
        Volatile.Write(ref _longest, end - begin);
        Volatile.Write(ref _longestAt, end);
    }

    private bool IsOld(long now) => now - Volatile.Read(ref _longestAt) >= WindowMicroseconds;
}
