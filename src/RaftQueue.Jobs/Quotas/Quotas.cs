using RaftQueue.Jobs.Structures;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>Stores the shard's copy of the quotas, and keeps their local usage up to date.</summary>
internal sealed class Quotas(ShardState state, int header, BlobStore blobs)
{
    // At most one record, which references a blob with a SyncQuotasCommand.
    private readonly RecordSlab _slab = new(state.Pages, PageNumber.Root, header, sizeof(ulong));
    private volatile QuotaTable _table = new(0, []);
    private (byte[]? Queue, QuotaRow[] Rows) _lastMatch; // Consecutive changes usually concern one queue.

    /// <summary>The current quotas. Thread-safe.</summary>
    public QuotaTable Table => _table;

    /// <summary>Reads the quotas. The queues and schedules must already be open.</summary>
    public void Open()
    {
        if (_slab.NextAllocated(0) is not (not 0 and var slot))
            return;
        BlobRef blob = _slab.Read<BlobRef>(slot);
        byte[] body = new byte[blobs.Length(blob)];
        blobs.Read(blob, body);
        SyncQuotasCommand? stored = SyncQuotasCommand.Read(body);
        Invariant.That(stored is not null, "the stored quotas can be decoded");
        Publish(stored);
    }

    /// <summary>Records a change in what a queue uses. A deleted queue has no name, and no longer counts.</summary>
    public void Count(byte[] queue, QuotaUsage change, long historyBytes = 0)
    {
        if (_table.IsEmpty || queue.Length == 0)
            return;
        if (_lastMatch.Queue != queue)
            _lastMatch = (queue, _table.Matching(queue));
        foreach (QuotaRow row in _lastMatch.Rows)
            row.Add(change, historyBytes);
    }

    public ResultCode Put(ReadOnlySpan<byte> body)
    {
        if (PutQuotaCommand.Read(body) is not { } quota || state.Shard.Value != 0)
            return ResultCode.InvalidCommand;
        QuotaRow? existing = _table.Find(quota.Pattern);
        bool deletes = quota is { MaxQueues: null, MaxBytes: null };
        if (existing is null && (deletes || _table.Rows.Count >= JobLimits.MaxQuotas))
            return deletes ? ResultCode.QuotaNotFound : ResultCode.QuotasFull;
        List<(Quota Quota, QuotaUsage)> rows = [.. _table.Rows.Where(row => row != existing).Select(AsStored)];
        if (!deletes)
            rows.Add((quota, existing?.Remote ?? default));
        rows.Sort(static (left, right) => string.CompareOrdinal(left.Quota.Pattern, right.Quota.Pattern));
        Store(new SyncQuotasCommand(_table.Version + 1, rows) { IsDiskLow = _table.IsDiskLow });
        if (!state.Entry.NeedsResult)
            return ResultCode.Ok;
        var writer = new MessagePackWriter(state.Entry.Reply);
        writer.WriteRecordHeader(2);
        writer.WriteBool(existing is null);
        quota.Write(writer);
        return ResultCode.Ok;
    }

    public ResultCode Sync(ReadOnlySpan<byte> body)
    {
        if (SyncQuotasCommand.Read(body) is not { } command)
            return ResultCode.InvalidCommand;
        if (command.Version >= _table.Version)
            Store(command);
        return ResultCode.Ok;
    }

    /// <summary>
    /// Lets the first shard's quotas replace this shard's after a restore. A backup can contain a later state of this shard than
    /// of the first, whose next changes would then be taken for outdated ones.
    /// </summary>
    public void ResumeFromBackup()
    {
        if (state.Shard.Value != 0 && _table.Version > 0)
            Store(new SyncQuotasCommand(0, [.. _table.Rows.Select(AsStored)]));
    }

    private static (Quota, QuotaUsage) AsStored(QuotaRow row) => (row.Quota, row.Remote);

    private void Store(SyncQuotasCommand quotas)
    {
        long slot = _slab.NextAllocated(0);
        if (slot == 0)
            slot = _slab.Allocate();
        else
            blobs.Free(_slab.Read<BlobRef>(slot));
        _slab.Write(slot, blobs.Write(quotas.Encode()));
        Publish(quotas);
    }

    private void Publish(SyncQuotasCommand quotas)
    {
        var table = new QuotaTable(
            quotas.Version,
            quotas.Rows.Select(row => new QuotaRow(row.Quota, _table.Find(row.Quota.Pattern), row.Remote))
        )
        {
            IsDiskLow = quotas.IsDiskLow,
        };
        Measure(new QuotaTable(0, table.Rows.Where(row => _table.Find(row.Quota.Pattern) is null)));
        _lastMatch = default;
        _table = table;
    }

    /// <summary>Counts what already exists toward new quotas. It reads the pages of the matching queues only.</summary>
    private void Measure(QuotaTable added)
    {
        if (added.IsEmpty)
            return;
        for (int i = 0; i < state.Queues.Count; i++)
        {
            foreach (QuotaRow row in added.Matching(state.Queues.NameAt(i)))
                row.Add(state.Queues[i].Usage, state.Queues[i].Record.HistoryBytes);
        }

        foreach ((byte[] queue, _, long bytes) in state.Schedules.ByQueue)
        {
            foreach (QuotaRow row in added.Matching(queue))
                row.Add(new QuotaUsage(0, bytes));
        }
    }
}
