using System.Buffers.Binary;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The file DIR/shard-N/names, which duplicates the metadata and membership of the two newest checkpoints. If the checkpoint file
/// is missing or unreadable, this lets the node keep a log that continues from one of them. Otherwise the node would discard its
/// log, and a committed entry could be lost if the same happened on the other nodes that store it. The file has two 4 KiB slots
/// that are written alternately. Each holds a CRC-32C of the rest of the slot, a length and a <see cref="CheckpointInfoCodec"/>
/// record.
/// </summary>
internal static class CheckpointManifest
{
    private const int SlotBytes = 4096;
    private const int SlotCount = 2;
    private const int HeaderBytes = 2 * sizeof(uint);

    /// <summary>
    /// Durably records a checkpoint's metadata. Must be called before the log is truncated for that checkpoint. Returns false if
    /// the disk is too full for the file.
    /// </summary>
    public static bool TryAdd(CheckpointFiles files, ShardId shard, CheckpointInfo info)
    {
        string path = PathIn(files.DirectoryOf(shard));
        if (!TryAllocate(files.Disk, path, out bool isNew))
            return false;
        using IDiskFile file = files.Disk.Open(path, create: false);
        CheckpointInfo? first = ReadSlot(file, 0);
        CheckpointInfo? second = ReadSlot(file, 1);
        int slot = first is not null && (second is null || second.Index < first.Index) ? 1 : 0;
        file.WriteAt(slot * SlotBytes, Encode(info));
        file.DataSync();
        if (isNew)
            files.Disk.SyncDirectory(files.DirectoryOf(shard));
        return true;
    }

    /// <summary>Returns the recorded checkpoints, newest first, or an empty list if the file is missing or unreadable.</summary>
    public static IReadOnlyList<CheckpointInfo> Read(IDisk disk, string shardDirectory)
    {
        if (!disk.FileExists(PathIn(shardDirectory)))
            return [];
        using IDiskFile file = disk.Open(PathIn(shardDirectory), create: false);
        return
        [
            .. Enumerable
                .Range(0, SlotCount)
                .Select(slot => ReadSlot(file, slot))
                .OfType<CheckpointInfo>()
                .OrderByDescending(info => info.Index),
        ];
    }

    public static string PathIn(string shardDirectory) => Path.Combine(shardDirectory, "names");

    private static bool TryAllocate(IDisk disk, string path, out bool isNew)
    {
        isNew = !disk.FileExists(path);
        try
        {
            using IDiskFile file = disk.Open(path, create: true);
            if (file.Length < SlotCount * SlotBytes)
                file.Allocate(SlotCount * SlotBytes);
            return true;
        }
        catch (DiskException full) when (full.IsDiskFull)
        {
            return false;
        }
    }

    private static byte[] Encode(CheckpointInfo info)
    {
        byte[] body = CheckpointInfoCodec.Encode(new OfferedCheckpoint(info, RootHash: 0, Pages: 0));
        Invariant.That(body.Length <= SlotBytes - HeaderBytes, "a checkpoint's metadata fits in a manifest slot");
        byte[] slot = new byte[SlotBytes];
        BinaryPrimitives.WriteInt32LittleEndian(slot.AsSpan(sizeof(uint)), body.Length);
        body.CopyTo(slot, HeaderBytes);
        BinaryPrimitives.WriteUInt32LittleEndian(slot, Crc32C.Compute(slot.AsSpan(sizeof(uint))));
        return slot;
    }

    private static CheckpointInfo? ReadSlot(IDiskFile file, int slot)
    {
        byte[] bytes = new byte[SlotBytes];
        if (file.ReadAt(slot * SlotBytes, bytes) < SlotBytes)
            return null;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Crc32C.Compute(bytes.AsSpan(sizeof(uint))))
            return null;
        int length = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(sizeof(uint)));
        return length is > 0 and <= SlotBytes - HeaderBytes
            ? CheckpointInfoCodec.Decode(bytes.AsSpan(HeaderBytes, length))?.Info
            : null;
    }
}
