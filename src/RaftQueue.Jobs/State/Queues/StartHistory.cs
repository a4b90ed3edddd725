using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace RaftQueue.Jobs.State;

/// <summary>
/// When jobs of a queue started, kept whether it has a <c>rate</c> or not, so that a limit that is set or changed counts what was before. A fixed
/// number of groups, each of which counts as if all of it had started with its last job. Within the span of the limit a group is as long as a
/// sixteenth of it, and what is older is joined to ever longer ones.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct StartHistory
{
    private const int MostGroups = 64;

    /// <summary>At most so much of a rate is lost because a group leaves the span as one.</summary>
    public const int GroupsOfSpan = 16;

    /// <summary>Where the queue has no rate.</summary>
    private const long UsualSpanMs = 16_000;

    /// <summary>The oldest first.</summary>
    private GroupList _groups;
    private int _count;

    /// <summary>Jobs start; <paramref name="spanMs"/> is the queue's <c>perMs</c>.</summary>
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

    /// <summary>At least as many as started then or later.</summary>
    public readonly long Since(long fromMs)
    {
        long starts = 0;
        for (int i = _count - 1; i >= 0 && _groups[i].LastMs >= fromMs; i--) starts += _groups[i].Starts;
        return starts;
    }

    /// <summary>From when on fewer than so many jobs started in the last <paramref name="spanMs"/>, if no other does.</summary>
    public readonly long FewerFrom(long starts, long spanMs)
    {
        int i = _count;
        while (i > 0 && starts > 0) starts -= _groups[--i].Starts;
        return starts > 0 ? 0 : _groups[i].LastMs + spanMs + 1;
    }

    /// <summary>
    /// Of neighbours those whose distance is the smallest part of their age; within the span only such as are together no longer than a group. So there
    /// are always two.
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
