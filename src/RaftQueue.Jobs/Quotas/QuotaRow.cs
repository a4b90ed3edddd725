namespace RaftQueue.Jobs;

/// <summary>A quota and its usage in one shard. Only the apply loop changes the usage, and any thread may read it.</summary>
public sealed class QuotaRow
{
    private long _queues;
    private long _bytes;

    internal QuotaRow(Quota quota, QuotaUsage local, QuotaUsage remote) =>
        (Quota, _queues, _bytes, Remote) = (quota, local.Queues, local.Bytes, remote);

    public Quota Quota { get; }

    /// <summary>The usage of this shard's queues. It is derived from the pages, and is not stored itself.</summary>
    public QuotaUsage Local => new(Volatile.Read(ref _queues), Volatile.Read(ref _bytes));

    /// <summary>The usage in all other shards, according to the last <see cref="Commands.SyncQuotasCommand"/>.</summary>
    public QuotaUsage Remote { get; }

    internal void Add(QuotaUsage change)
    {
        Volatile.Write(ref _queues, _queues + change.Queues);
        Volatile.Write(ref _bytes, _bytes + change.Bytes);
    }
}
