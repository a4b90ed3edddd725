using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// Combines pending log operations into one batch for a single vectored write. The resulting buffers reference the entries' own
/// arrays instead of copying them. The builder is reused, so the buffers are valid only until the next <see cref="Start"/>.
/// </summary>
internal sealed class BatchBuilder(int shards)
{
    /// <summary>The data size at which a batch accepts no more entries, which bounds the duration of a write.</summary>
    private const int FullBytes = 4 * 1024 * 1024;

    private const int MaxRecords = 4096;

    private static readonly byte[] Padding = new byte[WalFormat.BlockBytes];

    private readonly List<ReadOnlyMemory<byte>> _parts = [];
    private readonly List<(LogEntry Entry, int Offset)> _entries = [];
    private byte[] _header = new byte[WalFormat.BlockBytes];
    private int _records;
    private long _capacity;
    private int _dataBytes;

    /// <summary>Gets the entries of the batch in order, each with its offset in the batch's data.</summary>
    public IReadOnlyList<(LogEntry Entry, int Offset)> Entries => _entries;

    public int HeaderBytes => BatchHeader.SizeOf(shards, _records);

    /// <summary>
    /// Returns the maximum segment space needed for a batch with one entry of <paramref name="entryBytes"/> bytes.
    /// </summary>
    public long SpaceFor(int entryBytes) => WalFormat.RoundUp(BatchHeader.SizeOf(shards, 1) + entryBytes);

    /// <summary>
    /// Starts a batch that may use up to <paramref name="capacity"/> bytes of the segment. <c>rows</c> is the state of each
    /// shard's log before this batch, which is stored in the batch header.
    /// </summary>
    public void Start(ReadOnlySpan<ShardRow> rows, long capacity)
    {
        _parts.Clear();
        _entries.Clear();
        _records = 0;
        _dataBytes = 0;
        _capacity = capacity;
        Reserve(BatchHeader.SizeOf(shards, 0));
        for (int shard = 0; shard < shards; shard++)
        {
            rows[shard].Write(_header.AsSpan(BatchHeader.FixedSize + (shard * ShardRow.Size)), new ShardId((ushort)shard));
        }

        _parts.Add(default);
    }

    /// <summary>
    /// Adds a record that discards a shard's log and makes it begin after <paramref name="position"/>, for a checkpoint received
    /// from another node. Returns false if the batch is full.
    /// </summary>
    public bool TryAddRestart(ShardId shard, LogPosition position)
    {
        if (!HasCapacity(0))
            return false;
        AddRecord(new BatchRecord(BatchRecordKind.Restart, shard, 0, position.Index, position.Term, Term.Zero, 0));
        return true;
    }

    /// <summary>
    /// Adds as many of the append operation's remaining entries as fit, and advances the operation past them. Returns the record
    /// that describes them, or null if none fit.
    /// </summary>
    public BatchRecord? AddRun(WalOperation append)
    {
        LogPosition before = append.Position;
        int bytes = 0;
        int count = 0;
        while (append.Taken < append.Entries.Length && HasCapacity(append.Entries[append.Taken].SizeBytes))
        {
            LogEntry entry = append.Entries[append.Taken];
            _entries.Add((entry, _dataBytes));
            _parts.Add(entry.Bytes);
            _dataBytes += entry.SizeBytes;
            bytes += entry.SizeBytes;
            append.Position = new LogPosition(entry.Term, entry.Index);
            append.Taken++;
            count++;
        }

        if (count == 0)
            return null;
        var record = new BatchRecord(
            BatchRecordKind.Run,
            append.Shard,
            count,
            before.Index.Next,
            before.Term,
            append.Position.Term,
            bytes
        );
        AddRecord(record);
        return record;
    }

    /// <summary>
    /// Seals the batch and returns the buffers to write at <paramref name="position"/>. They are padded to full blocks, so that
    /// the kernel does not have to read a block first.
    /// </summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Finish(
        WalPosition position,
        WalPosition syncedTo,
        byte[]? segmentHeader,
        out WalPosition end
    )
    {
        uint dataCrc = BatchHeader.StartDataCrc(position);
        for (int part = 1; part < _parts.Count; part++)
        {
            dataCrc = Crc32C.Append(dataCrc, _parts[part].Span);
        }

        BatchHeader.Seal(_header.AsSpan(0, HeaderBytes), position, syncedTo, shards, _records, _dataBytes, dataCrc);
        _parts[0] = _header.AsMemory(0, HeaderBytes);
        long size = WalFormat.RoundUp(HeaderBytes + _dataBytes);
        int padding = (int)(size - HeaderBytes - _dataBytes);
        if (padding > 0)
            _parts.Add(Padding.AsMemory(0, padding));
        if (segmentHeader is not null)
            _parts.Insert(0, segmentHeader);
        end = position with { Offset = checked(position.Offset + (int)size) };
        return _parts;
    }

    private bool HasCapacity(int entryBytes)
    {
        if (_records >= MaxRecords || (_dataBytes > 0 && _dataBytes + entryBytes > FullBytes))
            return false;
        return WalFormat.RoundUp(BatchHeader.SizeOf(shards, _records + 1) + (long)_dataBytes + entryBytes) <= _capacity;
    }

    private void AddRecord(BatchRecord record)
    {
        Reserve(BatchHeader.SizeOf(shards, _records + 1));
        record.Write(_header.AsSpan(BatchHeader.SizeOf(shards, _records)));
        _records++;
    }

    private void Reserve(int bytes)
    {
        if (_header.Length < bytes)
            Array.Resize(ref _header, Math.Max(bytes, _header.Length * 2));
    }
}
