using System.Buffers.Binary;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>A backup that has been read in full and verified to be complete and intact.</summary>
public sealed class BackupFile : IDisposable
{
    private readonly Stream _stream;
    private readonly string _name;
    private readonly byte[] _block = new byte[BackupBlock.HeaderBytes + BackupBlock.MaxBytes];
    private readonly List<StoredShard> _shards = [];

    /// <summary>Receives each block after it is verified. The end marker follows only after the whole backup is.</summary>
    private readonly Stream? _copy;

    /// <summary>The position in the stream, which a pipe cannot report.</summary>
    private long _position;

    /// <summary>
    /// Reads and verifies the backup. Throws <see cref="BackupCorruptException"/> if it is incomplete or corrupt, and
    /// <see cref="UnsupportedFormatException"/> or <see cref="UnsupportedVersionException"/> if it needs another release.
    /// </summary>
    /// <param name="stream">A seekable stream, which is closed with this instance.</param>
    /// <param name="name">The name to use in error messages.</param>
    /// <param name="maxClusterVersion">The newest version to accept. Tests change it to act as another release.</param>
    public BackupFile(Stream stream, string name, byte maxClusterVersion = ClusterVersions.Newest)
        : this(Rewound(stream, name), name, copy: null, maxClusterVersion) { }

    private BackupFile(Stream stream, string name, Stream? copy, byte maxClusterVersion)
    {
        _stream = stream;
        _name = name;
        _copy = copy;
        if (!TryReadHeader(out string clusterId, out int shards))
            throw new BackupCorruptException(
                $"'{name}' is not a backup that this version of raftqueue can read."
                    + (
                        Path.GetFileName(name) == "checkpoint"
                            ? " To back up a data directory, run 'raftqueue backup --from DIR FILE'."
                            : ""
                    )
            );
        ClusterId = clusterId;
        ReadShards(shards);
        BackupBlock end = Next();
        if (end.Kind != BackupBlock.Kinds.End || _stream.ReadByte() >= 0)
            throw Corrupt(_position);
        foreach (StoredShard shard in _shards.Where(static shard => shard.ClusterVersion != ClusterVersions.None))
            ClusterVersions.RequireSupported(shard.ClusterVersion, maxClusterVersion);
        Copy(end);
    }

    /// <summary>The id of the cluster that was backed up.</summary>
    public string ClusterId { get; }

    public int Shards => _shards.Count;

    /// <summary>The cluster time of the oldest shard state in the backup, in Unix milliseconds.</summary>
    public long TakenAtMs => _shards.Min(shard => shard.Checkpoint.Info.TimestampMs);

    /// <inheritdoc cref="BackupFile(Stream, string, byte)"/>
    public static BackupFile Open(string path)
    {
        var stream = new FileStream(
            path,
            FileMode.Open,
            FileAccess.Read,
            FileShare.Read,
            bufferSize: 0,
            FileOptions.SequentialScan
        );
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

    /// <summary>
    /// Verifies a backup in one pass, as the constructor does, and copies it meanwhile. If this fails, the copy lacks the end
    /// marker, so it cannot be mistaken for a backup.
    /// </summary>
    /// <param name="source">A stream that need not be seekable. It is closed.</param>
    /// <param name="name">The name to use in error messages.</param>
    /// <param name="copy">The stream to copy to, or null.</param>
    public static BackupSummary Verify(Stream source, string name, Stream? copy = null)
    {
        using (source)
        {
            using var backup = new BackupFile(source, name, copy, ClusterVersions.Newest);
            return new BackupSummary(
                backup.ClusterId,
                backup._position,
                DateTimeOffset.FromUnixTimeMilliseconds(backup.TakenAtMs)
            );
        }
    }

    public void Dispose() => _stream.Dispose();

    internal OfferedCheckpoint CheckpointOf(ShardId shard) => _shards[shard.Value].Checkpoint;

    /// <summary>
    /// Returns a node of the checkpoint's page table (<see cref="PageName.NodeBytes"/> bytes), or an empty array if the backup
    /// does not contain it.
    /// </summary>
    internal byte[] NodeOf(ShardId shard, int level, uint number) =>
        _shards[shard.Value].Nodes.GetValueOrDefault((level, number), []);

    /// <summary>
    /// Reads a shard's pages from the backup and passes each to the handler, with its number and the hash that the checkpoint's
    /// page table expects. If the backup holds several versions of a page, only the last one matches that hash.
    /// </summary>
    internal void ReadPages(ShardId shard, PageHandler handler)
    {
        const uint PagesPerLeaf = PageName.NodeBytes / sizeof(ulong);
        foreach (long position in _shards[shard.Value].Blocks)
        {
            _stream.Position = _position = position;
            ReadRecords(Next(), (place, content) =>
            {
                if (place.Level > 0 || NodeOf(shard, 1, place.Number / PagesPerLeaf) is not { Length: > 0 } leaf)
                    return;
                ulong hash = BinaryPrimitives.ReadUInt64LittleEndian(
                    leaf.AsSpan((int)(place.Number % PagesPerLeaf) * sizeof(ulong))
                );
                handler(new PageName(0, place.Number, hash), content);
            });
        }
    }

    /// <summary>Creates the exception for a backup that has valid checksums but does not contain a valid state.</summary>
    internal BackupCorruptException InvalidState() =>
        new($"'{_name}' does not contain a state that this version of raftqueue can read.");

    private static Stream Rewound(Stream stream, string name)
    {
        if (!stream.CanSeek)
            throw new IOException($"'{name}' is not a regular file. Save the backup to a file first.");
        stream.Position = 0;
        return stream;
    }

    private BackupCorruptException Corrupt(long position) => new($"'{_name}' is corrupt at byte {position}. Use another backup.");

    private UnsupportedFormatException Unsupported() => new($"'{_name}'");

    private bool TryReadHeader(out string clusterId, out int shards)
    {
        clusterId = "";
        shards = 0;
        if (
            _stream.ReadAtLeast(_block.AsSpan(0, BackupBlock.HeaderBytes), BackupBlock.HeaderBytes, throwOnEndOfStream: false)
            < BackupBlock.HeaderBytes
        )
            return false;
        if (!BackupBlock.TryRead(_block, out BackupBlock block) || block.Kind != BackupBlock.Kinds.Head)
            return false;
        _position = BackupBlock.HeaderBytes;
        ReadPayload(block, position: 0);
        var reader = new MessagePackReader(PayloadOf(block));
        bool isRead =
            reader.TryReadArrayHeader(out int fields)
            & fields >= 3
            & reader.TryReadInt32(out int format)
            & reader.TryReadText(out string? text)
            & reader.TryReadInt32(out shards);
        if (format > BackupWriter.Format)
            throw Unsupported();
        clusterId = text ?? "";
        return isRead && format == BackupWriter.Format && shards is > 0 and <= ushort.MaxValue + 1;
    }

    private void ReadShards(int count)
    {
        for (int shard = 0; shard < count; shard++)
            _shards.Add(new StoredShard());
        for (int checkpoints = 0; checkpoints < count; )
        {
            long position = _position;
            BackupBlock block = Next();
            if (block.Shard.Value >= count)
                throw Corrupt(position);
            StoredShard shard = _shards[block.Shard.Value];
            if (block.Kind == BackupBlock.Kinds.Checkpoint)
            {
                shard.Checkpoint = CheckpointInfoCodec.Decode(PayloadOf(block)) ?? throw Corrupt(position);
                if (block.Shard.Value != checkpoints++ || shard.Checkpoint.Info.Shard != block.Shard)
                    throw Corrupt(position);
                continue;
            }

            if (block.Kind != BackupBlock.Kinds.Pages || checkpoints > 0)
                throw Corrupt(position);
            shard.Blocks.Add(position);
            ReadRecords(block, (place, content) =>
            {
                if (place.Level > 0)
                    shard.Nodes[place] = content.ToArray();
                else if (place.Number == PageNumber.Root.Value)
                    shard.ClusterVersion = JobStore.ClusterVersionOf(content);
            });
        }
    }

    private void ReadRecords(BackupBlock block, RecordHandler handler)
    {
        ReadOnlySpan<byte> payload = PayloadOf(block);
        while (!payload.IsEmpty)
        {
            if (payload.Length < BackupBlock.PagePrefixBytes)
                throw Corrupt(_position);
            var place = (
                Level: BinaryPrimitives.ReadInt32LittleEndian(payload),
                Number: BinaryPrimitives.ReadUInt32LittleEndian(payload[sizeof(int)..])
            );
            int length = new PageName(place.Level, place.Number, 0).ContentBytes;
            payload = payload[BackupBlock.PagePrefixBytes..];
            if (payload.Length < length)
                throw Corrupt(_position);
            handler(place, payload[..length]);
            payload = payload[length..];
        }
    }

    private ReadOnlySpan<byte> PayloadOf(BackupBlock block) => _block.AsSpan(BackupBlock.HeaderBytes, block.Length);

    /// <summary>Reads the next block and verifies its checksum, and then its kind.</summary>
    private BackupBlock Next()
    {
        long position = _position;
        Read(0, BackupBlock.HeaderBytes);
        if (!BackupBlock.TryRead(_block, out BackupBlock block))
            throw Corrupt(position);
        ReadPayload(block, position);
        return block;
    }

    private void ReadPayload(BackupBlock block, long position)
    {
        Read(BackupBlock.HeaderBytes, block.Length);
        if (!block.IsIntact(_block))
            throw Corrupt(position);
        if (!Enum.IsDefined(block.Kind))
            throw Unsupported();
        if (block.Kind != BackupBlock.Kinds.End)
            Copy(block);
    }

    private void Copy(BackupBlock block) => _copy?.Write(_block, 0, BackupBlock.HeaderBytes + block.Length);

    private void Read(int at, int count)
    {
        int read = _stream.ReadAtLeast(_block.AsSpan(at, count), count, throwOnEndOfStream: false);
        _position += read;
        if (read < count)
            throw new BackupCorruptException($"'{_name}' is incomplete: it ends after {_position} bytes. Use another backup.");
    }

    internal delegate void PageHandler(PageName page, ReadOnlySpan<byte> content);

    private delegate void RecordHandler((int Level, uint Number) place, ReadOnlySpan<byte> content);

    private sealed class StoredShard
    {
        public OfferedCheckpoint Checkpoint { get; set; }

        public byte ClusterVersion { get; set; }

        public Dictionary<(int Level, uint Number), byte[]> Nodes { get; } = [];

        /// <summary>File positions of the blocks that hold the shard's pages.</summary>
        public List<long> Blocks { get; } = [];
    }
}
