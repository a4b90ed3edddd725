using System.Buffers.Binary;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A backup that has been read in full and verified to be complete and intact.</summary>
public sealed class BackupFile : IDisposable
{
    private readonly Stream _stream;
    private readonly string _name;
    private readonly byte[] _block = new byte[BackupBlock.HeadBytes + BackupBlock.MaxBytes];
    private readonly List<StoredShard> _shards = [];

    /// <summary>
    /// Reads and verifies the backup. Throws <see cref="BackupDamagedException"/> if it is incomplete or corrupt.
    /// </summary>
    /// <param name="stream">A seekable stream, which is closed with this instance.</param>
    /// <param name="name">The name to use in error messages.</param>
    public BackupFile(Stream stream, string name)
    {
        _stream = stream;
        _name = name;
        _stream.Position = 0;
        if (!TryReadHead(out string clusterId, out int shards)) throw new BackupDamagedException($"'{name}' is not a backup that this version of raftqueue can read.");
        ClusterId = clusterId;
        ReadShards(shards);
        if (Next().Kind != BackupBlock.Kinds.End || _stream.Position != _stream.Length) throw Damaged(_stream.Position);
    }

    /// <summary>The id of the cluster that was backed up.</summary>
    public string ClusterId { get; }

    public int Shards => _shards.Count;

    /// <summary>The cluster time of the oldest shard state in the backup, in Unix milliseconds.</summary>
    public long TakenAtMs => _shards.Min(shard => shard.Checkpoint.Info.TimestampMs);

    /// <inheritdoc cref="BackupFile(Stream, string)"/>
    public static BackupFile Open(string path)
    {
        var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0, FileOptions.SequentialScan);
        try
        {
            return new BackupFile(stream, path);
        }
        catch
        {
            stream.Dispose();
            throw;
        }
    }

    public void Dispose() => _stream.Dispose();

    internal OfferedCheckpoint CheckpointOf(ShardId shard) => _shards[shard.Value].Checkpoint;

    /// <summary>
    /// Returns a node of the checkpoint's page table (<see cref="PageName.NodeBytes"/> bytes), or an empty array if the backup
    /// does not contain it.
    /// </summary>
    internal byte[] NodeOf(ShardId shard, int level, uint number) => _shards[shard.Value].Nodes.GetValueOrDefault((level, number), []);

    /// <summary>
    /// Reads a shard's pages again and passes each with the name it has in the checkpoint. If a page number occurs several times,
    /// only the last occurrence matches that name.
    /// </summary>
    internal void ReadPages(ShardId shard, PageTaker take)
    {
        const uint InLeaf = PageName.NodeBytes / sizeof(ulong);
        foreach (long position in _shards[shard.Value].Blocks)
        {
            _stream.Position = position;
            ReadPart(Next(), (place, content) =>
            {
                if (place.Level > 0 || NodeOf(shard, 1, place.Number / InLeaf) is not { Length: > 0 } leaf) return;
                ulong hash = BinaryPrimitives.ReadUInt64LittleEndian(leaf.AsSpan((int)(place.Number % InLeaf) * sizeof(ulong)));
                take(new PageName(0, place.Number, hash), content);
            });
        }
    }

    /// <summary>Creates the exception for a backup that has valid checksums but does not contain a valid state.</summary>
    internal BackupDamagedException Wrong() => new($"'{_name}' does not contain a state that this version of raftqueue can read.");

    private BackupDamagedException Damaged(long position) => new($"'{_name}' is corrupt at byte {position}. Use another backup.");

    private bool TryReadHead(out string clusterId, out int shards)
    {
        clusterId = "";
        shards = 0;
        if (_stream.ReadAtLeast(_block.AsSpan(0, BackupBlock.HeadBytes), BackupBlock.HeadBytes, throwOnEndOfStream: false) < BackupBlock.HeadBytes) return false;
        if (!BackupBlock.TryRead(_block, out BackupBlock block) || block.Kind != BackupBlock.Kinds.Head) return false;
        _stream.Position = 0;
        Next();
        var reader = new MessagePackReader(PartOf(block));
        bool isRead = reader.TryReadArrayHeader(out int fields) & fields >= 3 & reader.TryReadInt32(out int format)
            & reader.TryReadText(out string? text) & reader.TryReadInt32(out shards);
        clusterId = text ?? "";
        return isRead && format == BackupWriter.Format && shards is > 0 and <= ushort.MaxValue + 1;
    }

    private void ReadShards(int count)
    {
        for (int shard = 0; shard < count; shard++) _shards.Add(new StoredShard());
        for (int checkpoints = 0; checkpoints < count;)
        {
            long position = _stream.Position;
            BackupBlock block = Next();
            if (block.Shard.Value >= count) throw Damaged(position);
            StoredShard shard = _shards[block.Shard.Value];
            if (block.Kind == BackupBlock.Kinds.Checkpoint)
            {
                shard.Checkpoint = CheckpointInfoCodec.Decode(PartOf(block)) ?? throw Damaged(position);
                if (block.Shard.Value != checkpoints++ || shard.Checkpoint.Info.Shard != block.Shard) throw Damaged(position);
                continue;
            }

            if (block.Kind != BackupBlock.Kinds.Pages || checkpoints > 0) throw Damaged(position);
            shard.Blocks.Add(position);
            ReadPart(block, (place, content) =>
            {
                if (place.Level > 0) shard.Nodes[place] = content.ToArray();
            });
        }
    }

    private void ReadPart(BackupBlock block, PartTaker take)
    {
        ReadOnlySpan<byte> part = PartOf(block);
        while (!part.IsEmpty)
        {
            if (part.Length < BackupBlock.PlaceBytes) throw Damaged(_stream.Position);
            var place = (Level: BinaryPrimitives.ReadInt32LittleEndian(part), Number: BinaryPrimitives.ReadUInt32LittleEndian(part[sizeof(int)..]));
            int length = new PageName(place.Level, place.Number, 0).ContentBytes;
            part = part[BackupBlock.PlaceBytes..];
            if (part.Length < length) throw Damaged(_stream.Position);
            take(place, part[..length]);
            part = part[length..];
        }
    }

    private ReadOnlySpan<byte> PartOf(BackupBlock block) => _block.AsSpan(BackupBlock.HeadBytes, block.Length);

    /// <summary>Reads the next block and verifies its checksum.</summary>
    private BackupBlock Next()
    {
        long position = _stream.Position;
        Read(0, BackupBlock.HeadBytes);
        if (!BackupBlock.TryRead(_block, out BackupBlock block)) throw Damaged(position);
        Read(BackupBlock.HeadBytes, block.Length);
        return block.IsWhole(_block) ? block : throw Damaged(position);
    }

    private void Read(int at, int count)
    {
        if (_stream.ReadAtLeast(_block.AsSpan(at, count), count, throwOnEndOfStream: false) == count) return;
        throw new BackupDamagedException($"'{_name}' is incomplete: it ends after {_stream.Length} bytes. Use another backup.");
    }

    internal delegate void PageTaker(PageName page, ReadOnlySpan<byte> content);

    private delegate void PartTaker((int Level, uint Number) place, ReadOnlySpan<byte> content);

    private sealed class StoredShard
    {
        public OfferedCheckpoint Checkpoint { get; set; }

        /// <summary>The nodes of the checkpoint's page table.</summary>
        public Dictionary<(int Level, uint Number), byte[]> Nodes { get; } = [];

        /// <summary>File positions of the blocks that hold the shard's pages.</summary>
        public List<long> Blocks { get; } = [];
    }
}
