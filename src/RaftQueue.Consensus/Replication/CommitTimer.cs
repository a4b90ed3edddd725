using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>
/// Measures the time from appending an entry on this node until this node learns of its commit, for one entry at a time. Time
/// without a leader does not count.
/// </summary>
internal sealed class CommitTimer
{
    private (LogIndex Index, long SinceMs)? _timed;
    private (LogIndex Index, long SinceMs)? _last;

    public RecentDurations Times { get; } = new();

    /// <summary>Returns how long the timed entry has been waiting for its commit, or 0 if no entry is waiting.</summary>
    public long WaitMs(long nowMs) => nowMs - (_timed?.SinceMs ?? nowMs);

    public void Stop() => _timed = _last = null;

    /// <summary>Called after the log or the commit index has changed.</summary>
    public void Update(LogIndex lastIndex, LogIndex commitIndex, long nowMs)
    {
        if (_timed is { } timed && commitIndex >= LogIndex.Min(timed.Index, lastIndex))
        {
            Times.Add(nowMs - timed.SinceMs);
            _timed = null;
        }

        if (_last?.Index != lastIndex)
            _last = (lastIndex, nowMs);
        if (lastIndex > commitIndex)
            _timed ??= _last;
    }
}
