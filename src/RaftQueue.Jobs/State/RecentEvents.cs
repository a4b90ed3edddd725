using RaftQueue.Jobs.Views;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// The last events, for those who watch jobs. In memory only, from the first entry that is applied here: not state. Every node makes the same ones of
/// the same entries, so that a watcher can go on at another node.
/// </summary>
/// <param name="since">What was applied before is not known.</param>
internal sealed class RecentEvents(LogIndex since)
{
    /// <summary>A few seconds of hard work: more than watchers need to connect again.</summary>
    public const int Kept = 32_768;

    private JobEvent[] _ring = new JobEvent[256]; // a power of two, so that no division finds a place
    private long _first; // counted since the start, as _end
    private long _end;

    /// <summary>All events behind this are here.</summary>
    public EventPosition KnownSince { get; private set; } = EventPosition.EndOf(since);

    public void Add(LogIndex index, in JobId job, byte[] queue, JobState? from, JobState? to, long atMs)
    {
        int number = _end > _first && At(_end - 1).Position is var last && last.Index == index ? last.Number + 1 : 0;
        if (_end - _first == _ring.Length)
        {
            if (_ring.Length < Kept) Grow();
            else KnownSince = At(_first++).Position;
        }

        At(_end++) = new JobEvent(new EventPosition(index, number), job, queue, from, to, atMs);
    }

    /// <summary>Copies the events behind a position, oldest first, as far as there is room, and returns how many.</summary>
    public int CopyTo(Span<JobEvent> into, EventPosition after)
    {
        long low = _first;
        for (long high = _end; low < high;)
        {
            long middle = low + ((high - low) / 2);
            if (At(middle).Position <= after) low = middle + 1;
            else high = middle;
        }

        int count = (int)Math.Min(into.Length, _end - low);
        for (int i = 0; i < count; i++) into[i] = At(low + i);
        return count;
    }

    private ref JobEvent At(long number) => ref _ring[number & (_ring.Length - 1)];

    private void Grow()
    {
        var larger = new JobEvent[_ring.Length * 2];
        for (long i = _first; i < _end; i++) larger[i % larger.Length] = At(i);
        _ring = larger;
    }
}
