using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftQueue.Jobs.State;

/// <summary>
/// A histogram of when a queue's jobs started. It is kept even if the queue has no <c>rate</c>, so that a new or changed limit
/// counts earlier starts. It has a fixed number of buckets, and all starts in a bucket count as if they happened with the last
/// one. Within the limit's interval a bucket covers a sixteenth of the interval; older buckets are merged into increasingly long
/// ones.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct StartHistory
{
    private const int MostGroups = 64;

    /// <summary>
    /// The number of buckets per interval. A bucket leaves the interval as a whole, so at most one bucket's share of the rate is
    /// lost.
    /// </summary>
    public const int GroupsOfSpan = 16;

    /// <summary>The interval to use if the queue has no rate.</summary>
    private const long UsualSpanMs = 16_000;

    /// <summary>The buckets, oldest first.</summary>
    private GroupList _groups;
    private int _count;

    /// <summary>Records job starts. <paramref name="spanMs"/> is the <c>perMs</c> of the queue's rate.</summary>
    public void Add(long nowMs, long? spanMs, long starts = 1, int groupsOfSpan = GroupsOfSpan)
    {
        long span = spanMs ?? UsualSpanMs;
        long length = (span + groupsOfSpan - 1) / groupsOfSpan;
        if (_count == 0 || _groups[_count - 1].LastMs / length != nowMs / length)
        {
            if (_count == MostGroups) JoinTwo(nowMs, span, length);
            _groups[_count++] = default;
        }

        _groups[_count - 1].LastMs = nowMs;
        _groups[_count - 1].Starts += starts;
    }

    /// <summary>Returns an upper bound for the number of jobs that started at or after <paramref name="fromMs"/>.</summary>
    public readonly long Since(long fromMs)
    {
        long starts = 0;
        for (int i = _count - 1; i >= 0 && _groups[i].LastMs >= fromMs; i--) starts += _groups[i].Starts;
        return starts;
    }

    /// <summary>
    /// Returns the time from which fewer than <paramref name="starts"/> jobs will have started in the last
    /// <paramref name="spanMs"/>, assuming that no more jobs start.
    /// </summary>
    public readonly long FewerFrom(long starts, long spanMs)
    {
        int i = _count;
        while (i > 0 && starts > 0) starts -= _groups[--i].Starts;
        return starts > 0 ? 0 : _groups[i].LastMs + spanMs + 1;
    }

    /// <summary>
    /// Merges the two adjacent buckets whose distance is smallest relative to their age. Within the interval, only buckets at
    /// most one bucket length apart are eligible. Such a pair always exists.
    /// </summary>
    private void JoinTwo(long nowMs, long spanMs, long length)
    {
        int joined = 0;
        long least = long.MaxValue;
        for (int i = 1; i < _count; i++)
        {
            long apart = _groups[i].LastMs - _groups[i - 1].LastMs;
            if (apart > length && _groups[i].LastMs >= nowMs - spanMs) continue;
            long part = apart * 1_024 / (nowMs - _groups[i - 1].LastMs);
            if (part < least) (joined, least) = (i, part);
        }

        _groups[joined].Starts += _groups[joined - 1].Starts;
        Span<Group> groups = _groups;
        groups[joined.._count].CopyTo(groups[(joined - 1)..]);
        _count--;
    }

    [StructLayout(LayoutKind.Sequential, Pack = 1)]
    private struct Group
    {
        public long LastMs;
        public long Starts;
    }

    [InlineArray(MostGroups)]
    private struct GroupList
    {
        private Group _first;
    }
}
