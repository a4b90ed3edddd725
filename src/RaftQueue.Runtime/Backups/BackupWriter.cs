using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// Writes a backup from a <see cref="BackupCut"/>, a consistent set of one checkpoint per shard. If the node discards these
/// checkpoints before all pages are written, the backup continues with a newer set and appends only the pages that differ.
/// </summary>
/// <param name="pace">Limits the rate of writing, so that a backup does not slow down a running node. Null for no limit.</param>
internal sealed class BackupWriter(string clusterId, int shards, Stream output, (IClock Clock, Delays Delays)? pace)
{
    /// <summary>The backup format version that this program writes and reads.</summary>
    public const int Format = 7;

    private const int PagesPerBlock = 64;

    /// <summary>
    /// The burst allowance: the writer waits once it is this many milliseconds ahead of its rate limit,
    /// <see cref="TransferLimits.BytesPerSecond"/>.
    /// </summary>
    private const long BurstMs = 100;

    private readonly PageName[] _names = new PageName[PagesPerBlock];
    private readonly bool[] _found = new bool[PagesPerBlock];
    private readonly byte[] _contents = new byte[PagesPerBlock * PageName.PageBytes];
    private readonly byte[] _block = new byte[
        BackupBlock.HeaderBytes + (PagesPerBlock * (BackupBlock.PagePrefixBytes + PageName.PageBytes))
    ];

    /// <summary>
    /// The hash of each page that the backup already contains, by shard and page number, so that unchanged pages are not written
    /// twice.
    /// </summary>
    private readonly ulong[][] _written = [.. Enumerable.Repeat(Array.Empty<ulong>(), shards)];

    private ShardId _shard;
    private bool _hasHeader;
    private long _busyUntilMicroseconds;

    /// <summary>
    /// Writes the pages of these checkpoints that the backup does not contain yet. Returns true when the backup is complete, and
    /// false if a checkpoint was discarded meanwhile, so that the caller must continue with newer ones.
    /// </summary>
    public async Task<bool> TryWriteAsync(BackupCut cut, CancellationToken cancellationToken)
    {
        if (!_hasHeader)
            await WriteBlockAsync(BackupBlock.Kinds.Head, EncodeHeader(), cancellationToken).ConfigureAwait(false);
        _hasHeader = true;
        for (int shard = 0; shard < _written.Length; shard++)
        {
            _shard = new ShardId((ushort)shard);
            var root = PageName.Root(cut.CheckpointOf(_shard).RootHash);
            if (!await TryWriteAsync(cut[_shard]!, root, cancellationToken).ConfigureAwait(false))
                return false;
        }

        for (int shard = 0; shard < _written.Length; shard++)
        {
            _shard = new ShardId((ushort)shard);
            await WriteBlockAsync(BackupBlock.Kinds.Checkpoint, cut[_shard]!.InfoBytes, cancellationToken).ConfigureAwait(false);
        }

        await WriteBlockAsync(BackupBlock.Kinds.End, 0, cancellationToken).ConfigureAwait(false);
        await output.FlushAsync(cancellationToken).ConfigureAwait(false);
        return true;
    }

    private ReadOnlyMemory<byte> EncodeHeader()
    {
        using var buffer = new PooledBuffer(512);
        var writer = new MessagePackWriter(buffer);
        writer.WriteArrayHeader(3);
        writer.WriteInt64(Format);
        writer.WriteString(clusterId);
        writer.WriteInt64(shards);
        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Writes a page table node and its subtree. Returns false if the checkpoint is no longer retained.</summary>
    private async Task<bool> TryWriteAsync(ITransferReader reader, PageName parent, CancellationToken cancellationToken)
    {
        _names[0] = parent;
        if (!TryRead(reader, 1, out int bytes))
            return false;
        ulong[] children = MemoryMarshal.Cast<byte, ulong>(_contents.AsSpan(0, PageName.NodeBytes)).ToArray();
        await WriteBlockAsync(BackupBlock.Kinds.Pages, bytes, cancellationToken).ConfigureAwait(false);
        int count = 0;
        for (int i = 0; i < children.Length; i++)
        {
            if (children[i] == 0)
                continue;
            var name = new PageName(parent.Level - 1, (parent.Number * (uint)children.Length) + (uint)i, children[i]);
            if (name.Level > 0)
            {
                if (!await TryWriteAsync(reader, name, cancellationToken).ConfigureAwait(false))
                    return false;
                continue;
            }

            if (!IsWritten(name))
                _names[count++] = name;
            if (count < PagesPerBlock)
                continue;
            if (!await TryWritePagesAsync(reader, count, cancellationToken).ConfigureAwait(false))
                return false;
            count = 0;
        }

        return count == 0 || await TryWritePagesAsync(reader, count, cancellationToken).ConfigureAwait(false);
    }

    private async Task<bool> TryWritePagesAsync(ITransferReader reader, int count, CancellationToken cancellationToken)
    {
        if (!TryRead(reader, count, out int bytes))
            return false;
        await WriteBlockAsync(BackupBlock.Kinds.Pages, bytes, cancellationToken).ConfigureAwait(false);
        foreach (PageName page in _names.AsSpan(0, count))
            _written[_shard.Value][page.Number] = page.Hash;
        return true;
    }

    private bool IsWritten(in PageName page)
    {
        ref ulong[] written = ref _written[_shard.Value];
        if (page.Number >= written.Length)
            Array.Resize(ref written, Math.Max((int)page.Number + 1, written.Length * 2));
        return written[page.Number] == page.Hash;
    }

    /// <summary>
    /// Reads the next <c>count</c> requested checkpoint pages into the backup's output block, each preceded by its page table
    /// level and number. Returns false if the checkpoint is no longer retained.
    /// </summary>
    private bool TryRead(ITransferReader reader, int count, out int bytes)
    {
        bytes = 0;
        if (!reader.TryRead(_names.AsSpan(0, count), _found.AsSpan(0, count), _contents, out _))
            return false;
        if (_found.AsSpan(0, count).Contains(false))
            throw new IOException($"shard {_shard}: a checkpoint page on this node's disk is corrupt");
        ReadOnlySpan<byte> contents = _contents;
        foreach (PageName name in _names.AsSpan(0, count))
        {
            Span<byte> part = _block.AsSpan(BackupBlock.HeaderBytes + bytes);
            BinaryPrimitives.WriteInt32LittleEndian(part, name.Level);
            BinaryPrimitives.WriteUInt32LittleEndian(part[sizeof(int)..], name.Number);
            contents[..name.ContentBytes].CopyTo(part[BackupBlock.PagePrefixBytes..]);
            contents = contents[name.ContentBytes..];
            bytes += BackupBlock.PagePrefixBytes + name.ContentBytes;
        }

        return true;
    }

    private ValueTask WriteBlockAsync(BackupBlock.Kinds kind, ReadOnlyMemory<byte> part, CancellationToken cancellationToken)
    {
        part.CopyTo(_block.AsMemory(BackupBlock.HeaderBytes));
        return WriteBlockAsync(kind, part.Length, cancellationToken);
    }

    /// <summary>Writes the block, whose first <paramref name="length"/> payload bytes have already been filled in.</summary>
    private async ValueTask WriteBlockAsync(BackupBlock.Kinds kind, int length, CancellationToken cancellationToken)
    {
        new BackupBlock(kind, _shard, length).Seal(_block);
        int bytes = BackupBlock.HeaderBytes + length;
        await output.WriteAsync(_block.AsMemory(0, bytes), cancellationToken).ConfigureAwait(false);
        if (pace is not var (clock, delays))
            return;
        long now = clock.MonotonicMicroseconds;
        _busyUntilMicroseconds = Math.Max(_busyUntilMicroseconds, now) + (bytes * 1_000_000L / TransferLimits.BytesPerSecond);
        if (_busyUntilMicroseconds - now > BurstMs * 1000)
            await delays.WaitAsync(BurstMs / 2, cancellationToken).ConfigureAwait(false);
    }
}
