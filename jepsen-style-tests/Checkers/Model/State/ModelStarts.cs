namespace RaftQueue.Checkers.Model;

/// <summary>
/// An approximate history of when a queue's jobs started, used to enforce rate limits. It is kept in 64 buckets, each with a
/// count and the time of its last start.
/// </summary>
/// <remarks>
/// Within the rate's period, each bucket covers a sixteenth of the period. Older buckets are merged, starting with the neighbors
/// whose distance is smallest relative to their age. <see cref="RateChecker"/>, which knows every start, verifies that no period
/// contains too many starts.
/// </remarks>
public sealed class ModelStarts
{
    private const int MaxBuckets = 64;
    private const long UsualSpanMs = 16_000;

    private readonly List<(long Last, long Count)> _buckets = [];

    public void Add(long now, long? perMs)
    {
        long span = perMs ?? UsualSpanMs;
        long length = (span + 15) / 16;
        if (_buckets is [.., var newest] && newest.Last / length == now / length)
        {
            _buckets[^1] = (now, newest.Count + 1);
            return;
        }

        if (_buckets.Count == MaxBuckets)
        {
            int next = Enumerable
                .Range(1, MaxBuckets - 1)
                .Where(index => GapBefore(index) <= length || _buckets[index].Last < now - span)
                .MinBy(index => GapBefore(index) * 1_024 / (now - _buckets[index - 1].Last));
            _buckets[next] = (_buckets[next].Last, _buckets[next].Count + _buckets[next - 1].Count);
            _buckets.RemoveAt(next - 1);
        }

        _buckets.Add((now, 1));
    }

    public long Since(long from) => _buckets.Where(bucket => bucket.Last >= from).Sum(bucket => bucket.Count);

    /// <summary>Returns the time of the nth most recent start, or null if there were fewer starts.</summary>
    public long? Newest(long count)
    {
        for (int index = _buckets.Count - 1; index >= 0; index--)
        {
            count -= _buckets[index].Count;
            if (count <= 0)
                return _buckets[index].Last;
        }

        return null;
    }

    private long GapBefore(int index) => _buckets[index].Last - _buckets[index - 1].Last;
}
