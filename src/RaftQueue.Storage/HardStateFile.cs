using System.Buffers.Binary;
using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>Stores the term and vote of every shard in two files with the same layout. Used only by the WAL loop.</summary>
/// <remarks>
/// The layout is little-endian: magic u64, generation i64, flags u32, shard count u32 and 16 reserved bytes, then term i64, vote
/// i32 and 8 reserved bytes per shard, then a CRC32C u32 of all preceding bytes. Reserved bytes and unknown flags are ignored
/// when read, and are written as zero. The two files are written and synced one after the other, and successive generations
/// alternate between two slots in each file. A write therefore never overwrites the newest intact copies, so the state survives a
/// crash during a write even if one of those copies is corrupt or stale. The newest intact copy wins. If both copies of a slot
/// are bad, that slot may have held the newest state.
/// </remarks>
internal sealed class HardStateFile(IDiskFile[] files, int shards) : IDisposable
{
    private const ulong Magic = 0x3230_5453_4852_5152; // "RQRHST02", of which the last two bytes are the format

    private const int HeaderBytes = 40;
    private const int RowBytes = 20;

    /// <summary>Records that a log has been created, so that a later start can distinguish a lost log from a new node.</summary>
    private const uint LogCreatedFlag = 1;

    /// <summary>
    /// Records that the stored votes may have been lost. The node must never vote again with this data directory, because it
    /// could vote twice in one term.
    /// </summary>
    private const uint LostFlag = 2;

    private const int Slots = 2;

    private static readonly string[] Names = ["hardstate-a", "hardstate-b"];

    private readonly IDiskFile[] _files = files;
    private readonly HardState[] _states = new HardState[shards];
    private long _generation;
    private uint _flags;

    /// <summary>Gets a description of the corruption that was found, or null if there was none.</summary>
    public string? Corruption { get; private set; }

    /// <summary>
    /// Opens or creates both hard state files and loads the newest intact terms and votes. Each file has two slots that are
    /// written alternately. If the same slot is bad in both files, it may have held the newest state, so the votes are marked as
    /// lost. With <paramref name="isNew"/>, an initial state is written instead, because a new directory has no copies yet.
    /// </summary>
    public static HardStateFile Open(IDisk disk, string directory, int shards, bool isNew)
    {
        var files = new IDiskFile[Names.Length];
        long bytes = Slots * SlotBytes(shards);
        bool created = false;
        for (int copy = 0; copy < Names.Length; copy++)
        {
            string path = Path.Combine(directory, Names[copy]);
            created |= !disk.FileExists(path);
            files[copy] = LatchedFile.Open(disk, path, create: true);
            if (files[copy].Length < bytes)
                files[copy].Allocate(bytes);
        }

        if (created)
            disk.SyncDirectory(directory);
        var result = new HardStateFile(files, shards);
        bool isLost = false;
        for (int slot = 0; slot < Slots; slot++)
            isLost |= !result.TryLoad(slot);
        if (isNew)
        {
            // Initialize both slots of each file before the first log segment exists. Otherwise, after a crash, a slot that was
            // never written would look like lost votes.
            for (int slot = 0; slot < Slots; slot++)
                result.Save();
        }
        else if (isLost)
        {
            result.MarkVotesLost("both copies of the hard state are corrupt");
        }

        return result;
    }

    /// <summary>
    /// Makes the recovered state durable before it is used, because it may have been read from the page cache without ever
    /// reaching the disk. The same bytes are rewritten to one file after the other, so that a durable copy survives a crash at
    /// any point. If <paramref name="logIsEmpty"/> is set although a log was created earlier, the log was lost and the votes are
    /// marked as lost.
    /// </summary>
    public void CompleteRecovery(bool logIsEmpty)
    {
        WriteCopies();
        if (logIsEmpty && (_flags & LogCreatedFlag) != 0)
            MarkVotesLost("the log is missing: the hard state records that a log existed, but there is no segment");
        _flags |= LogCreatedFlag;
        // Each hard state file has two slots that are written alternately, so this save also repairs the older slot, which may be
        // corrupt or stale.
        Save();
    }

    /// <summary>Returns a shard's term and vote, or null if this data directory has ever lost its votes.</summary>
    public HardState? Get(ShardId shard) => (_flags & LostFlag) != 0 ? null : _states[shard.Value];

    public void Set(ShardId shard, HardState state) => _states[shard.Value] = state;

    /// <summary>
    /// Durably stores the current terms and votes under the next generation (version) number. The two files are written and
    /// synced one after the other.
    /// </summary>
    public void Save()
    {
        _generation++;
        WriteCopies();
    }

    public void Dispose()
    {
        foreach (IDiskFile file in _files)
        {
            file.Dispose();
        }
    }

    /// <summary>
    /// Verifies the stored copies of the terms and votes, and adds every problem to <paramref name="problems"/>. Returns the
    /// number of shards in the newest intact copy, or 0 if there is none.
    /// </summary>
    public static int Check(IDisk disk, string directory, ICollection<string> problems, Action<string> progress)
    {
        IntactCopy? newest = null;
        foreach (string name in Names)
        {
            string path = Path.Combine(directory, name);
            progress(path);
            if (!disk.FileExists(path))
            {
                problems.Add($"'{path}': file not found");
                continue;
            }

            using IDiskFile file = disk.Open(path, create: false);
            for (int slot = 0; slot < Slots; slot++)
            {
                long offset = slot * (file.Length / Slots);
                IntactCopy? copy = ReadCopy(file, offset);
                if (copy is null)
                    problems.Add($"'{path}' offset {offset}: the copy is corrupt");
                else if (newest is null || copy.Generation > newest.Generation)
                    newest = copy;
            }
        }

        if (newest is { IsLost: true })
            problems.Add($"'{Path.Combine(directory, Names[0])}': votes were lost; this incarnation will never vote");
        return newest?.States.Length ?? 0;
    }

    private static int SizeOf(int shards) => HeaderBytes + (shards * RowBytes) + sizeof(uint);

    private static long SlotBytes(int shards) => WalFormat.RoundUp(SizeOf(shards));

    /// <summary>Returns the copy at the offset, or null if it is not intact.</summary>
    private static IntactCopy? ReadCopy(IDiskFile file, long offset)
    {
        Span<byte> header = stackalloc byte[HeaderBytes];
        if (file.ReadAt(offset, header) < HeaderBytes || !header.StartsWith("RQRHST"u8))
            return null;
        uint count = BinaryPrimitives.ReadUInt32LittleEndian(header[20..]);
        if (count is 0 or > ushort.MaxValue)
            return null;
        byte[] content = new byte[SizeOf((int)count)];
        if (file.ReadAt(offset, content) < content.Length)
            return null;
        int covered = content.Length - sizeof(uint);
        uint crc = BinaryPrimitives.ReadUInt32LittleEndian(content.AsSpan(covered));
        if (crc != Crc32C.Compute(content.AsSpan(0, covered)))
            return null;
        if (BinaryPrimitives.ReadUInt64LittleEndian(content) != Magic)
            throw new UnsupportedFormatException("the hard state");
        var states = new HardState[count];
        for (int shard = 0; shard < states.Length; shard++)
        {
            ReadOnlySpan<byte> row = content.AsSpan(HeaderBytes + (shard * RowBytes));
            states[shard] = new HardState(
                new Term(BinaryPrimitives.ReadInt64LittleEndian(row)),
                new NodeId(BinaryPrimitives.ReadInt32LittleEndian(row[8..]))
            );
        }

        return new IntactCopy(
            BinaryPrimitives.ReadInt64LittleEndian(content.AsSpan(8)),
            BinaryPrimitives.ReadUInt32LittleEndian(content.AsSpan(16)) & (LogCreatedFlag | LostFlag),
            states
        );
    }

    /// <summary>
    /// Loads the terms and votes in one of the two alternating slots, from whichever file has the newest intact copy. Returns
    /// false if the slot is intact in neither file.
    /// </summary>
    private bool TryLoad(int slot)
    {
        bool intact = false;
        foreach (IDiskFile file in _files)
        {
            IntactCopy? copy = ReadCopy(file, slot * SlotBytes(_states.Length));
            if (copy is null)
                continue;
            Load(copy);
            intact = true;
        }

        return intact;
    }

    private void Load(IntactCopy copy)
    {
        if (copy.Generation <= _generation)
            return;
        _generation = copy.Generation;
        _flags = copy.Flags;
        if (copy.IsLost)
            Corruption = "votes were lost; this incarnation will never vote";
        copy.States.AsSpan(0, Math.Min(copy.States.Length, _states.Length)).CopyTo(_states);
    }

    private byte[] Encode()
    {
        byte[] content = new byte[SizeOf(_states.Length)];
        BinaryPrimitives.WriteUInt64LittleEndian(content, Magic);
        BinaryPrimitives.WriteInt64LittleEndian(content.AsSpan(8), _generation);
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(16), _flags);
        BinaryPrimitives.WriteInt32LittleEndian(content.AsSpan(20), _states.Length);
        for (int shard = 0; shard < _states.Length; shard++)
        {
            Span<byte> row = content.AsSpan(HeaderBytes + (shard * RowBytes));
            BinaryPrimitives.WriteInt64LittleEndian(row, _states[shard].Term.Value);
            BinaryPrimitives.WriteInt32LittleEndian(row[8..], _states[shard].Vote.Value);
        }

        int covered = content.Length - sizeof(uint);
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(covered), Crc32C.Compute(content.AsSpan(0, covered)));
        return content;
    }

    private void WriteCopies()
    {
        byte[] content = Encode();
        long offset = _generation % Slots * SlotBytes(_states.Length);
        foreach (IDiskFile file in _files)
        {
            file.WriteAt(offset, content);
            file.DataSync();
        }
    }

    private void MarkVotesLost(string corruption)
    {
        // The file holds redundant copies, and loading ignores a copy with generation number 0. Use at least 1, so that the next
        // start sees the flag that marks the stored votes as lost.
        _generation = Math.Max(_generation, 1);
        _flags |= LostFlag;
        Corruption = corruption;
    }

    private sealed record IntactCopy(long Generation, uint Flags, HardState[] States)
    {
        public bool IsLost => (Flags & LostFlag) != 0;
    }
}
