namespace RaftQueue.Jobs.Statistics;

/// <summary>The statistics of one queue. Its total is separate from its types, so dropping a type leaves it exact.</summary>
internal sealed class QueueStatistics(byte[] name, Series total)
{
    public const int MaxTypes = 1_000;

    private const int MaxWorkers = 8;
    private const long LostStreakMs = 3_600_000;

    // Upper bounds for the objects, apart from their names and records.
    private const int QueueBytes = 640;
    private const int TypeBytes = 384;
    private const int WorkerBytes = 128;

    private static readonly NameComparer Names = new();

    private long _typeBytes;
    private long _typesDroppedUntilMs = total.DroppedUntilMs;

    public byte[] Name { get; } = name;

    public Series Total { get; } = total;

    public Dictionary<byte[], Series> Types { get; } = new(Names);

    /// <summary>The last worker that leased a job, and the workers that recently lost one.</summary>
    public WorkerActivity[] Workers { get; private set; } = [];

    public long Bytes =>
        QueueBytes
        + Name.Length
        + Total.CapacityBytes
        + _typeBytes
        + Workers.Sum(static each => WorkerBytes + each.Worker.Length);

    /// <summary>The value of <see cref="Bytes"/> that the node's sum includes.</summary>
    public long CountedBytes { get; set; }

    public Series TypeOf(ReadOnlySpan<byte> type) =>
        Types.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(type, out Series? series)
            ? series
            : AddType(type.ToArray(), new Series(_typesDroppedUntilMs));

    /// <summary>Appends an encoded tally to a type and the total, or only to the total.</summary>
    public void Append(Series series, long minuteMs, ReadOnlySpan<byte> encoded, Tally scratch)
    {
        Total.Append(minuteMs, encoded, scratch);
        if (series == Total)
            return;
        _typeBytes -= series.CapacityBytes;
        series.Append(minuteMs, encoded, scratch);
        _typeBytes += series.CapacityBytes;
    }

    public void Leased(ReadOnlySpan<byte> worker, long nowMs)
    {
        ref WorkerActivity activity = ref Find(worker, isLatest: true);
        activity = activity with { LastLeasedMs = nowMs };
    }

    public void Lost(ReadOnlySpan<byte> worker, long leasedMs, bool isTimeout, long nowMs)
    {
        ref WorkerActivity activity = ref Find(worker, isLatest: false);
        bool isStreak = nowMs - activity.LastLostMs < LostStreakMs;
        activity = activity with
        {
            LastLeasedMs = Math.Max(activity.LastLeasedMs, leasedMs),
            Timeouts = (isStreak ? activity.Timeouts : 0) + (isTimeout ? 1 : 0),
            ExpiredLeases = (isStreak ? activity.ExpiredLeases : 0) + (isTimeout ? 0 : 1),
            LastLostMs = nowMs,
        };
    }

    public void ExpireTypes(long beforeMs)
    {
        foreach ((byte[] type, Series series) in Types)
        {
            if (series.LastMs < beforeMs)
                RemoveType(type, series);
        }

        Types.TrimExcess();
    }

    /// <summary>Drops the least used types, and then the oldest totals. Returns false if the queue still does not fit.</summary>
    public bool TryShrink(long maxBytes, int maxTypes, long nowMs, Tally scratch)
    {
        long maxTypeBytes = maxBytes - (Bytes - _typeBytes);
        foreach ((byte[] type, Series series) in Types.OrderBy(static each => (each.Value.Uses, each.Value.LastMs)))
        {
            if (_typeBytes <= maxTypeBytes && Types.Count <= maxTypes)
                break;
            RemoveType(type, series);
            _typesDroppedUntilMs = Math.Max(_typesDroppedUntilMs, series.LastMs + Period.MinuteMs - 1);
        }

        Types.TrimExcess();
        if (maxTypeBytes < 0)
            Total.Shrink(Total.CapacityBytes + maxTypeBytes, nowMs, scratch);
        return Bytes <= maxBytes;
    }

    /// <summary>Returns the snapshot of a type, which has no records if the type is unknown or was dropped.</summary>
    public SeriesSnapshot SnapshotOf(byte[] type) =>
        Types.TryGetValue(type, out Series? series)
            ? new(Name, type, series.Records, series.DroppedUntilMs, series.LastFailed)
            : new(Name, type, default, _typesDroppedUntilMs);

    public static QueueStatistics Read(BinaryReader reader)
    {
        var queue = new QueueStatistics(reader.ReadBlob(), Series.Read(reader)) { _typesDroppedUntilMs = reader.ReadInt64() };
        for (int count = reader.ReadInt32(); count > 0; count--)
            queue.AddType(reader.ReadBlob(), Series.Read(reader));
        queue.Workers = new WorkerActivity[reader.ReadInt32()];
        foreach (ref WorkerActivity each in queue.Workers.AsSpan())
            each = new(
                queue.Name,
                reader.ReadBlob(),
                reader.ReadInt64(),
                reader.ReadInt64(),
                reader.ReadInt64(),
                reader.ReadInt64()
            );
        return queue;
    }

    public void Write(BinaryWriter writer)
    {
        writer.WriteBlob(Name);
        Total.Write(writer);
        writer.Write(_typesDroppedUntilMs);
        writer.Write(Types.Count);
        foreach ((byte[] type, Series series) in Types)
        {
            writer.WriteBlob(type);
            series.Write(writer);
        }

        writer.Write(Workers.Length);
        foreach (WorkerActivity each in Workers)
        {
            writer.WriteBlob(each.Worker);
            writer.Write(each.LastLeasedMs);
            writer.Write(each.Timeouts);
            writer.Write(each.ExpiredLeases);
            writer.Write(each.LastLostMs);
        }
    }

    private Series AddType(byte[] type, Series series)
    {
        Types.Add(type, series);
        _typeBytes += TypeBytes + type.Length + series.CapacityBytes;
        return series;
    }

    private void RemoveType(byte[] type, Series series)
    {
        Types.Remove(type);
        _typeBytes -= TypeBytes + type.Length + series.CapacityBytes;
    }

    private ref WorkerActivity Find(ReadOnlySpan<byte> worker, bool isLatest)
    {
        foreach (ref WorkerActivity known in Workers.AsSpan())
        {
            if (worker.SequenceEqual(known.Worker))
                return ref known;
        }

        int index = isLatest ? Array.FindIndex(Workers, static each => each.LastLostMs == 0) : -1;
        if (index < 0)
        {
            var kept = Workers.OrderBy(static each => (each.LastLostMs == 0, each.IsSilent, each.LastLostMs));
            Workers = [default, .. kept.TakeLast(MaxWorkers - 1)];
            index = 0;
        }

        Workers[index] = new WorkerActivity(Name, worker.ToArray(), 0);
        return ref Workers[index];
    }
}
