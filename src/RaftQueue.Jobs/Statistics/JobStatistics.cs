using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Statistics;

/// <summary>
/// The last 24 hours of all queues and job types, derived from the entries that one node applies. It is not part of the
/// replicated state, and belongs to the thread that applies the entries of its shards. See
/// docs/internals/architecture.md#reads-searches-and-events.
/// </summary>
public sealed class JobStatistics(int shards, long maxBytes = 28 << 20)
{
    private const int MaxOpenTallies = 256;
    private const int UsesPerFailure = 10; // so that a rare type that failed outlasts one that succeeded

    private readonly ShardCoverage[] _shards = [.. Enumerable.Range(0, shards).Select(static _ => new ShardCoverage())];
    private readonly Dictionary<byte[], QueueStatistics> _queues = new(new NameComparer());

    // A job only increments an open tally. These are encoded when the minute ends, when they run out, and before a read.
    private readonly List<(QueueStatistics Queue, Series Series)> _open = [];
    private readonly Stack<Tally> _free = new();
    private readonly Tally _scratch = new();
    private readonly byte[] _encoded = new byte[Tally.MaxEncodedBytes];

    private QueueStatistics? _lastQueue;
    private long _minuteMs;
    private long _latestMs;
    private long _expiredBeforeMs;
    private long _queuesDroppedUntilMs;
    private long _bytes;

    /// <summary>Records a gap if a state from a checkpoint includes entries that have not been counted.</summary>
    public void ContinueFrom(JobStore store) => _shards[store.Shard.Value].SkipTo(store.AppliedIndex, store.LastTimestampMs);

    /// <summary>Returns the totals and types of the queues, or only one type if <paramref name="type"/> is not null.</summary>
    /// <param name="queue">A queue's name, or empty for all that match the <see cref="QueuePatterns"/>.</param>
    public StatisticsSnapshot Snapshot(byte[] queue, byte[] patterns, byte[]? type)
    {
        Flush();
        List<SeriesSnapshot> series = [];
        foreach (QueueStatistics each in Select(queue, patterns))
        {
            if (type is not null)
            {
                series.Add(each.SnapshotOf(type));
                continue;
            }

            series.Add(new SeriesSnapshot(each.Name, null, each.Total.Records, each.Total.DroppedUntilMs));
            foreach ((byte[] name, Series ofType) in each.Types)
                series.Add(new SeriesSnapshot(each.Name, name, ofType.Records, ofType.DroppedUntilMs, ofType.LastFailed));
        }

        ShardCoverage[] covering = queue.Length == 0 ? _shards : [_shards[QueueName.ShardOf(queue, _shards.Length).Value]];
        List<Gap> gaps = [.. covering.SelectMany(static shard => shard.Gaps)];
        if (_queuesDroppedUntilMs > 0 && !_queues.ContainsKey(queue))
            gaps.Add(new Gap(0, _queuesDroppedUntilMs));
        return new StatisticsSnapshot(series, gaps, _latestMs);
    }

    public List<WorkerActivity> Workers(byte[] patterns) => [.. Select([], patterns).SelectMany(static queue => queue.Workers)];

    /// <summary>Reads the output of <see cref="Write"/>, whose integrity the caller must have verified.</summary>
    public static JobStatistics Read(BinaryReader reader, int shards)
    {
        var statistics = new JobStatistics(shards) { _latestMs = reader.ReadInt64(), _queuesDroppedUntilMs = reader.ReadInt64() };
        foreach (ShardCoverage shard in statistics._shards)
            shard.Read(reader);
        for (int count = reader.ReadInt32(); count > 0; count--)
        {
            var queue = QueueStatistics.Read(reader);
            statistics._queues.Add(queue.Name, queue);
            statistics.CountBytes(queue, queue.Bytes);
        }

        return statistics;
    }

    /// <summary>
    /// Divides the shards and the memory among several threads. Shard s goes to part s modulo <paramref name="count"/>. This
    /// object must not be used afterward.
    /// </summary>
    public JobStatistics[] Split(int count) =>
        [
            .. Enumerable
                .Range(0, count)
                .Select(part => new JobStatistics(_shards.Length, maxBytes / count).Take(this, part, count)),
        ];

    /// <summary>Reverses <see cref="Split"/>. The parts must not be used afterward.</summary>
    public static JobStatistics Merge(IReadOnlyList<JobStatistics> parts)
    {
        var all = new JobStatistics(parts[0]._shards.Length);
        for (int part = 0; part < parts.Count; part++)
            all.Take(parts[part], part, parts.Count);
        return all;
    }

    public void Write(BinaryWriter writer)
    {
        Flush();
        writer.Write(_latestMs);
        writer.Write(_queuesDroppedUntilMs);
        foreach (ShardCoverage shard in _shards)
            shard.Write(writer);
        writer.Write(_queues.Count);
        foreach (QueueStatistics queue in _queues.Values)
            queue.Write(writer);
    }

    /// <summary>Returns the statistics in which to count an entry, or null if the entry has already been counted.</summary>
    internal JobStatistics? BeginEntry(ShardId shard, LogIndex index, long nowMs)
    {
        if (!_shards[shard.Value].TryCount(index, nowMs))
            return null;
        _latestMs = Math.Max(_latestMs, nowMs);
        long minuteMs = nowMs - (nowMs % Period.MinuteMs);
        if (minuteMs != _minuteMs)
            Flush();
        _minuteMs = minuteMs;
        return this;
    }

    /// <summary>Returns the tally for counts that belong to no type. It is valid until the next call to this object.</summary>
    internal Tally TallyOf(byte[] queue)
    {
        QueueStatistics found = QueueOf(queue);
        return Open(found, found.Total);
    }

    /// <summary>Returns a type's tally, which also counts for its queue. It is valid until the next call.</summary>
    internal Tally TallyOf(byte[] queue, ReadOnlySpan<byte> type)
    {
        QueueStatistics found = QueueOf(queue);
        return Open(found, found.TypeOf(type));
    }

    internal void CountFailure(byte[] queue, ReadOnlySpan<byte> type, JobId job)
    {
        QueueStatistics found = QueueOf(queue);
        Series series = found.TypeOf(type);
        Open(found, series).Add(Measure.Failed);
        series.LastFailed = job;
        series.Uses += UsesPerFailure;
    }

    internal QueueStatistics QueueOf(byte[] name)
    {
        if (_open.Count == MaxOpenTallies)
            Flush();
        if (_lastQueue is not null && _lastQueue.Name.AsSpan().SequenceEqual(name))
            return _lastQueue;
        if (!_queues.TryGetValue(name, out _lastQueue))
            _queues.Add(name, _lastQueue = new QueueStatistics(name, new Series(_queuesDroppedUntilMs)));
        return _lastQueue;
    }

    private JobStatistics Take(JobStatistics source, int part, int count)
    {
        source.Flush();
        _latestMs = Math.Max(_latestMs, source._latestMs);
        _queuesDroppedUntilMs = Math.Max(_queuesDroppedUntilMs, source._queuesDroppedUntilMs);
        for (int shard = part; shard < _shards.Length; shard += count)
            _shards[shard] = source._shards[shard];
        foreach (QueueStatistics queue in source._queues.Values)
        {
            if (QueueName.ShardOf(queue.Name, _shards.Length).Value % count != part)
                continue;
            _queues.Add(queue.Name, queue);
            _bytes += queue.CountedBytes;
        }

        return this;
    }

    private IEnumerable<QueueStatistics> Select(byte[] queue, byte[] patterns)
    {
        if (queue.Length == 0)
            return _queues.Values.Where(each => QueuePatterns.Match(patterns, each.Name));
        return _queues.TryGetValue(queue, out QueueStatistics? found) ? [found] : [];
    }

    private Tally Open(QueueStatistics queue, Series series)
    {
        series.Uses++;
        if (series.Open is not null)
            return series.Open;
        _open.Add((queue, series));
        return series.Open = _free.TryPop(out Tally? free) ? free : new Tally();
    }

    private void Flush()
    {
        foreach ((QueueStatistics queue, Series series) in _open)
        {
            int length = series.Open!.Encode(_encoded);
            queue.Append(series, _minuteMs, _encoded.AsSpan(0, length), _scratch);
            series.Open.Clear();
            _free.Push(series.Open);
            series.Open = null;
        }

        foreach ((QueueStatistics queue, _) in _open)
        {
            if (queue.Types.Count > QueueStatistics.MaxTypes)
                queue.TryShrink(long.MaxValue, QueueStatistics.MaxTypes * 3 / 4, _latestMs, _scratch);
            CountBytes(queue, queue.Bytes);
        }

        _open.Clear();
        _lastQueue = null;
        if (Period.Day(_latestMs).FromMs > _expiredBeforeMs)
            Expire();
        if (_bytes > maxBytes)
            FairShares.Divide(_queues.Values, maxBytes * 3 / 4, Shrink);
    }

    private void Expire()
    {
        _expiredBeforeMs = Period.Day(_latestMs).FromMs;
        foreach (QueueStatistics queue in _queues.Values)
        {
            queue.ExpireTypes(_expiredBeforeMs);
            bool isExpired = Math.Max(queue.Total.LastMs, queue.Total.DroppedUntilMs) < _expiredBeforeMs;
            CountBytes(queue, isExpired ? 0 : queue.Bytes);
            if (isExpired)
                _queues.Remove(queue.Name);
        }
    }

    private long Shrink(QueueStatistics queue, long shareBytes)
    {
        if (queue.TryShrink(shareBytes, QueueStatistics.MaxTypes, _latestMs, _scratch))
            return CountBytes(queue, queue.Bytes);
        _queues.Remove(queue.Name);
        _queuesDroppedUntilMs = _latestMs;
        return CountBytes(queue, 0);
    }

    private long CountBytes(QueueStatistics queue, long bytes)
    {
        _bytes += bytes - queue.CountedBytes;
        return queue.CountedBytes = bytes;
    }
}
