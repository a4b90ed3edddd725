using System.Buffers.Binary;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A marker file next to a checkpoint file. It records that another node's checkpoint is being fetched, how many pages that
/// checkpoint has, and where the fetched pages are stored. If the marker is lost or wrong, the pages are simply fetched again.
/// Thread-safe.
/// </summary>
/// <remarks>
/// Layout (little endian): the page count (i64), 4 reserved bytes, the CRC32C (u32) of both, and one bit for each group of 64
/// slots that contains fetched data.
/// </remarks>
internal sealed class FetchMarker(IDisk disk, string path)
{
    private const int CrcOffset = 12;
    private const int GroupsOffset = 16;
    private const int MaxBytes = 1 << 20; // more than the bitmap of the largest file needs

    private readonly Lock _gate = new();
    private SlotMap _groups = new(); // one bit for each group of 64 slots that contains fetched data
    private bool _exists;
    private bool _isUnsynced;

    /// <summary>
    /// Reads the marker file that records the progress of a checkpoint transfer, and returns whether an earlier process left one.
    /// <paramref name="pages"/> is 0 if the file's content is unreadable.
    /// </summary>
    public bool TryRead(out long pages, out SlotMap groups)
    {
        lock (_gate)
        {
            pages = 0;
            _exists = disk.FileExists(path);
            if (_exists)
                pages = Read();
            groups = _groups.Clone();
            return _exists;
        }
    }

    public bool Exists
    {
        get
        {
            lock (_gate)
                return _exists;
        }
    }

    /// <summary>
    /// Durably creates or updates the marker file, which records that a peer's checkpoint is being fetched, and stores this page
    /// count in it. If the disk is full, nothing is written, and pages may have to be fetched again after a restart. Any other
    /// failure throws, and the process must stop.
    /// </summary>
    public void Set(long pages)
    {
        Span<byte> content = stackalloc byte[GroupsOffset];
        content.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(content, pages);
        BinaryPrimitives.WriteUInt32LittleEndian(content[CrcOffset..], Crc32C.Compute(content[..CrcOffset]));
        lock (_gate)
        {
            if (!TryWrite(0, content, syncs: true) || _exists)
                return;
            disk.SyncDirectory(CheckpointFile.DirectoryOf(path));
            _exists = true;
        }
    }

    /// <summary>Records that a slot holds fetched data.</summary>
    public void Add(uint slot)
    {
        uint group = slot >> 6;
        lock (_gate)
        {
            if (!_exists || !_groups.Add(group))
                return;
            Span<byte> word = stackalloc byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64LittleEndian(word, _groups.WordAt(group >> 6));
            _isUnsynced |= TryWrite(GroupsOffset + ((group >> 6) * sizeof(ulong)), word, syncs: false);
        }
    }

    /// <summary>
    /// Syncs the marker file, which records where the pages fetched from a peer are stored. A failure throws, and the process
    /// must stop.
    /// </summary>
    public void Sync()
    {
        lock (_gate)
        {
            if (!_isUnsynced)
                return;
            using IDiskFile file = disk.Open(path, create: false);
            file.DataSync();
            _isUnsynced = false;
        }
    }

    /// <summary>
    /// Deletes the marker file. The deletion need not be durable: if a power loss brings the file back, the only cost is one
    /// unnecessary scan for fetched pages.
    /// </summary>
    public void Delete()
    {
        lock (_gate)
        {
            if (!_exists)
                return;
            disk.Delete(path);
            _exists = _isUnsynced = false;
            _groups = new SlotMap();
        }
    }

    private long Read()
    {
        using IDiskFile file = disk.Open(path, create: false);
        byte[] content = new byte[Math.Clamp(file.Length, GroupsOffset, MaxBytes)];
        if (SlotRead.TryReadAt(file, 0, content) < GroupsOffset)
            return 0;
        for (int offset = GroupsOffset; offset + sizeof(ulong) <= content.Length; offset += sizeof(ulong))
            _groups.AddToWord(
                (uint)(offset - GroupsOffset) / sizeof(ulong),
                BinaryPrimitives.ReadUInt64LittleEndian(content.AsSpan(offset))
            );
        long pages = BinaryPrimitives.ReadInt64LittleEndian(content);
        bool isIntact =
            BinaryPrimitives.ReadUInt32LittleEndian(content.AsSpan(CrcOffset)) == Crc32C.Compute(content.AsSpan(0, CrcOffset));
        return isIntact && pages is >= 0 and < PageStore.MaxPages ? pages : 0;
    }

    private bool TryWrite(long offset, ReadOnlySpan<byte> content, bool syncs)
    {
        try
        {
            using IDiskFile file = disk.Open(path, create: true);
            file.WriteAt(offset, content);
            if (syncs)
                file.DataSync();
        }
        catch (DiskException full) when (full.IsDiskFull)
        {
            return false;
        }

        return true;
    }
}
