namespace RaftQueue.Checkers.Model;

/// <summary>
/// An approximate history of when a queue's jobs started, kept in 64 buckets that are each dated by their last start.
/// </summary>
/// <remarks>
/// Within the rate's span, each bucket covers a sixteenth of the span. Older buckets are merged, starting with the neighbors
/// whose distance is smallest relative to their age. <see cref="RateChecker"/>, which knows every start, verifies that no span
/// contains too many starts.
/// </remarks>
public sealed class ModelStarts
{
    private const int Most = 64;
    private const long UsualSpanMs = 16_000;

    private readonly List<(long Last, long Count)> _groups = [];

    public void Add(long now, long? perMs)
    {
        long span = perMs ?? UsualSpanMs;
        long length = (span + 15) / 16;
        if (_groups is [.., var newest] && newest.Last / length == now / length)
        {
            _groups[^1] = (now, newest.Count + 1);
            return;
        }

        if (_groups.Count == Most)
        {
            int next = Enumerable.Range(1, Most - 1)
                .Where(place => Apart(place) <= length || _groups[place].Last < now - span)
                .MinBy(place => Apart(place) * 1_024 / (now - _groups[place - 1].Last));
            _groups[next] = (_groups[next].Last, _groups[next].Count + _groups[next - 1].Count);
            _groups.RemoveAt(next - 1);
        }

        _groups.Add((now, 1));
    }

    public long Since(long from) => _groups.Where(group => group.Last >= from).Sum(group => group.Count);

    /// <summary>Returns the time of the nth most recent start, or null if there were fewer starts.</summary>
    public long? Newest(long count)
    {
        for (int place = _groups.Count - 1; place >= 0; place--)
        {
            count -= _groups[place].Count;
            if (count <= 0) return _groups[place].Last;
        }

        return null;
    }

    private long Apart(int place) => _groups[place].Last - _groups[place - 1].Last;
}
