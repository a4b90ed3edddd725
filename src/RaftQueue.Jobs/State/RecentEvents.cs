using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// A ring buffer of recent job events for watchers. It is not part of the replicated state and starts with the first entry that
/// this process applies. Every node derives the same events from the same entries, so a watcher can resume on another node.
/// </summary>
/// <param name="since">The index up to which no events are available.</param>
internal sealed class RecentEvents(LogIndex since)
{
    /// <summary>
    /// The maximum number of buffered events. It covers a few seconds under heavy load, which is longer than a watcher needs to
    /// reconnect.
    /// </summary>
    public const int Capacity = 32_768;

    private const int BucketBits = 11;

    // The index of the last entry with an event of a queue, by the hash of its name. It spares a quiet queue's watchers the
    // events of all others.
    private readonly LogIndex[] _lastByQueue = new LogIndex[1 << BucketBits];
    private readonly EventPosition _start = EventPosition.EndOf(since);
    private JobEvent[] _ring = new JobEvent[256]; // the length is a power of two, so that indexing needs no division
    private long _first; // _first and _end delimit the buffered events, which are numbered from process startup.
    private long _end;

    /// <summary>All events after this position are available.</summary>
    public EventPosition KnownSince { get; private set; } = EventPosition.EndOf(since);

    public void Add(LogIndex index, in JobId job, byte[] queue, JobState? from, JobState? to, long atMs)
    {
        int number = _end > _first && At(_end - 1).Position is var last && last.Index == index ? last.Number + 1 : 0;
        if (number == 0 || At(_end - 1).Queue != queue)
            LastOf(queue) = index;
        if (_end - _first == _ring.Length)
        {
            if (_ring.Length < Capacity)
                Grow();
            else
                KnownSince = At(_first++).Position;
        }

        At(_end++) = new JobEvent(new EventPosition(index, number), job, queue, from, to, atMs);
    }

    /// <summary>Copies as many of the events after a position as fit, oldest first, and returns their number.</summary>
    /// <param name="queue">The queue of the events, or empty for all.</param>
    public int CopyTo(Span<JobEvent> into, EventPosition after, ReadOnlySpan<byte> queue = default)
    {
        if (IsQuietAfter(after, queue))
            return 0;
        long low = _first;
        for (long high = _end; low < high; )
        {
            long middle = low + ((high - low) / 2);
            if (At(middle).Position <= after)
                low = middle + 1;
            else
                high = middle;
        }

        int count = 0;
        for (; low < _end && count < into.Length; low++)
        {
            if (queue.IsEmpty || queue.SequenceEqual(At(low).Queue))
                into[count++] = At(low);
        }

        return count;
    }

    /// <summary>Returns true only if a queue has had no event after a position, which may precede the buffer.</summary>
    public bool IsQuietAfter(EventPosition position, ReadOnlySpan<byte> queue) =>
        !queue.IsEmpty && position >= _start && position >= EventPosition.EndOf(LastOf(queue));

    /// <summary>The low bits of the checksum select the shard, so the high ones select the bucket.</summary>
    private ref LogIndex LastOf(ReadOnlySpan<byte> queue) => ref _lastByQueue[Crc32C.Compute(queue) >> (32 - BucketBits)];

    private ref JobEvent At(long number) => ref _ring[number & (_ring.Length - 1)];

    private void Grow()
    {
        var larger = new JobEvent[_ring.Length * 2];
        for (long i = _first; i < _end; i++)
            larger[i % larger.Length] = At(i);
        _ring = larger;
    }
}
