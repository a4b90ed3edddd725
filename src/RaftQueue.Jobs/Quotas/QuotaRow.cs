namespace RaftQueue.Jobs;

/// <summary>A quota and its usage in one shard. Only the apply loop changes the usage, and any thread may read it.</summary>
public sealed class QuotaRow
{
    private long _queues;
    private long _bytes;
    private long _historyBytes;

    /// <param name="previous">The row that this one replaces, whose local figures it takes over.</param>
    internal QuotaRow(Quota quota, QuotaRow? previous, QuotaUsage remote)
    {
        (Quota, Remote, Rejected) = (quota, remote, previous?.Rejected);
        if (previous is not null)
            Add(previous.Local, previous.HistoryBytes);
    }

    public Quota Quota { get; }

    /// <summary>The usage of this shard's queues. It is derived from the pages, and is not stored itself.</summary>
    public QuotaUsage Local => new(Volatile.Read(ref _queues), Volatile.Read(ref _bytes));

    /// <summary>The usage in all other shards, according to the last <see cref="SyncQuotasCommand"/>.</summary>
    public QuotaUsage Remote { get; }

    /// <summary>The part of <see cref="Local"/> that succeeded jobs store.</summary>
    public long HistoryBytes => Volatile.Read(ref _historyBytes);

    /// <summary>The last large request that did not fit. It is a hint for <see cref="HistoryPlan"/>, and is not stored.</summary>
    internal Rejection? Rejected { get; set; }

    internal void Add(QuotaUsage change, long historyBytes = 0)
    {
        Volatile.Write(ref _historyBytes, _historyBytes + historyBytes);
        Volatile.Write(ref _queues, _queues + change.Queues);
        Volatile.Write(ref _bytes, _bytes + change.Bytes);
    }

    internal sealed record Rejection(long Bytes, long AtMs);
}
