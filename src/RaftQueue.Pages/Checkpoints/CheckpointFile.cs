using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A file of 4 KiB slots that holds two checkpoints of one shard: the newest, and the last earlier one that is known to be
/// correct (see <see cref="Agreed"/>). Pages and table nodes that both share are stored once.
/// </summary>
/// <remarks>
/// The first two slots are superblocks. A superblock is written only after everything it references is durable, and never over
/// the superblock of the checkpoint being retained, so a crash during any write leaves one checkpoint intact. There is one writer
/// at a time, on the checkpoint loop. Readers may be opened and closed on any thread.
/// </remarks>
public sealed partial class CheckpointFile : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _path;
    private readonly IDiskFile _file;
    private readonly Lock _lock = new();
    private readonly List<CheckpointReader> _readers = [];
    private readonly List<CheckpointCorruption> _corruptions = [];
    private CheckpointState? _newest;
    private CheckpointState? _older;

    // only the newest checkpoint's page table is kept in memory; the older one's is read from disk when needed
    private TableNode? _newestTable;
    private long _lastSequence;
    private int _stores;
    private bool _writing;
    private bool _disposed;

    private CheckpointFile(IDisk disk, string path, IDiskFile file, CheckpointOptions options)
    {
        Invariant.That(
            options.ExtentBytes > 0 && options.ExtentBytes % PageStore.PageSize == 0,
            "ExtentBytes is a positive multiple of the slot size"
        );
        Invariant.That(
            options.SliceBytes > 0 && options.SliceBytes % PageStore.PageSize == 0,
            "SliceBytes is a positive multiple of the slot size"
        );
        _disk = disk;
        _path = path;
        _file = file;
        Options = options;
        _marker = new FetchMarker(disk, FetchingPath(path));
        Slots = new SlotFile(this, file, options);
        // Disable read-ahead: cold pages are adjacent only by chance, and bulk readers request their pages explicitly.
        file.Advise(DiskAdvice.RandomReads, 0, 0);
    }

    /// <summary>The newest readable checkpoint, or null if there is none.</summary>
    public CheckpointInfo? Newest => Locked(_ => _newest?.Superblock.Info);

    /// <summary>
    /// The other retained checkpoint, to which <see cref="Verify"/> falls back if the newest is corrupt. The log must be kept
    /// from its index onward.
    /// </summary>
    public CheckpointInfo? Older => Locked(_ => _older?.Superblock.Info);

    /// <summary>
    /// The root hash of the newest checkpoint, or 0 if there is none. Identical pages give the same hash on every node.
    /// </summary>
    public ulong RootHash => Locked(_ => _newest?.Superblock.Root.Hash ?? 0);

    /// <summary>The root hash of the older of the two retained checkpoints, or 0 if there is no older one.</summary>
    public ulong OlderRootHash => Locked(_ => _older?.Superblock.Root.Hash ?? 0);

    public long Pages => Locked(_ => _newest?.Superblock.Pages ?? 0);

    public long FileBytes => _file.Length;

    /// <summary>
    /// The checkpoints that the superblocks listed when the file was opened, newest first. Each was valid once, even if its pages
    /// are now corrupt.
    /// </summary>
    public IReadOnlyList<CheckpointInfo> ListedAtOpen { get; private set; } = [];

    /// <summary>A bounded list of the corruption found while opening and verifying the file.</summary>
    public IReadOnlyList<CheckpointCorruption> Corruptions => _corruptions;

    /// <summary>
    /// Whether the checkpoint loop should call <see cref="Maintain"/>. Otherwise the apply loop, which writes evicted pages,
    /// eventually has to sync and grow the file itself.
    /// </summary>
    public bool NeedsMaintenance =>
        Slots.UnsyncedBytes >= Options.SyncBytes / 2
        || Slots.FreeSlots < Math.Max(LowSlots, Volatile.Read(ref _growsBelow))
        || IsLowOnSpace;

    internal CheckpointOptions Options { get; }

    internal SlotFile Slots { get; }

    internal IDiskFile Disk => _file;

    /// <summary>The newest checkpoint and the slots that it uses, or null if there is none.</summary>
    internal CheckpointState? NewestState => Locked(_ => _newest);

    /// <summary>
    /// Opens or creates the file, and reads both superblocks and their tables. A checkpoint with a corrupt superblock or table is
    /// skipped and reported in <see cref="Corruptions"/>. Afterwards <see cref="Newest"/> is durable, even if the process that
    /// wrote it crashed before its fsync.
    /// </summary>
    public static CheckpointFile OpenOrCreate(IDisk disk, string path, CheckpointOptions options)
    {
        IDiskFile file = LatchedFile.Open(disk, path, create: true);
        disk.SyncDirectory(DirectoryOf(path));
        var opened = new CheckpointFile(disk, path, file, options);
        opened.ReadStates();
        opened.MakeDurable();
        opened.HoldLeftovers();
        opened.HasReserve();
        return opened;
    }

    /// <summary>
    /// Opens the state of the newest checkpoint, which must exist. Pages are read and verified when they are first pinned, and
    /// pinning a corrupt page throws.
    /// </summary>
    public PageStore Load(PageStoreOptions options)
    {
        Invariant.That(_newest is not null, "there is a checkpoint to load");
        return PageStore.Load(options, this, _newestTable!);
    }

    /// <summary>
    /// Reads every page of the newest checkpoint. If a page is corrupt, the checkpoint is dropped and reported in
    /// <see cref="Corruptions"/>, and the older one is verified instead. A checkpoint must exist, and nothing may have been
    /// loaded yet.
    /// </summary>
    /// <exception cref="CheckpointCorruptedException">
    /// No checkpoint is intact. The exception names the first corrupt page.
    /// </exception>
    public void Verify()
    {
        Invariant.That(_newest is not null, "there is a checkpoint to verify");
        CheckpointCorruptedException? first = null;
        while (_newest is { } state)
        {
            if (PageRun.FindCorruption(_file, state.Superblock.Info, _newestTable!) is not { } corruption)
                return;
            first ??= new CheckpointCorruptedException(_path, corruption);
            _corruptions.Add(corruption);
            FallBack();
        }

        throw first!;
    }

    /// <summary>Makes all writes durable. A failure is fatal for the process. Safe to call from any thread.</summary>
    public void Sync()
    {
        Slots.Sync();
        _marker.Sync();
    }

    /// <summary>
    /// Syncs the file if much is unsynced, and preallocates space if little is free. Returns false if no space, or too little, is
    /// available (see <see cref="IsLowOnSpace"/>). Safe to call from any thread.
    /// </summary>
    public bool Maintain() => TryMaintain() & HasReserve();

    private bool TryMaintain()
    {
        ReleaseReplaced();
        if (Slots.UnsyncedBytes >= Options.SyncBytes / 2)
            Slots.Sync();
        while (Slots.FreeSlots < LowSlots)
        {
            if (!MayPreallocate)
            {
                if (TryReclaimSpace())
                    continue;
                break;
            }

            if (!Slots.TryGrow(Slots.Slots))
                return false;
        }

        while (TryPreallocateExtent()) { }

        return true;
    }

    /// <summary>
    /// Grows the file by one extent. Returns false if enough slots are already free, the file would exceed its size bound or the
    /// disk is full.
    /// </summary>
    private bool TryPreallocateExtent() => Slots.FreeSlots < ReserveSlots && MayPreallocate && Slots.TryGrow(Slots.Slots);

    private bool MayPreallocate => Slots.Slots + ExtentSlots <= SoftBoundSlots;

    private int LowSlots => 2 * Options.ExtentBytes / PageStore.PageSize;

    /// <summary>
    /// Starts to write a checkpoint from a snapshot of changed pages. The changes must be relative to this file's newest
    /// checkpoint, unless the page store has never been checkpointed and the snapshot therefore contains all pages.
    /// </summary>
    public CheckpointWriter BeginWrite(FrozenPages frozen)
    {
        ReleaseReplaced();
        bool isFull = frozen.BaseTable is null;
        CheckpointState? newest;
        lock (_lock)
        {
            Invariant.That(!_disposed && !_writing, "only one checkpoint is written at a time");
            bool follows = isFull || ReferenceEquals(frozen.BaseTable, _newestTable);
            Invariant.That(follows, "changes are relative to the newest checkpoint");
            Invariant.That(frozen.File is null || frozen.File == this, "evicted pages are stored in the checkpoint's own file");
            _writing = true;
            _mustAbortWrite = false;
            SetWritingPages(frozen.AllocatedPages);
            newest = isFull ? null : _newest;
        }

        Slots.ReserveForWriter(frozen.PagesToWrite + frozen.TableNodesToWrite());
        return new CheckpointWriter(
            this,
            frozen,
            NewWriter(),
            newest?.Map.Clone() ?? new SlotMap(),
            newest?.Superblock.Root ?? default
        );
    }

    /// <summary>
    /// Preallocates one extent for the next checkpoint, until the free space equals the size of the state (at most 256 MiB).
    /// Returns false if enough is free, the disk is full or the file would exceed its bound. Runs on the checkpoint loop between
    /// checkpoints.
    /// </summary>
    public bool Preallocate()
    {
        lock (_lock)
            Invariant.That(!_disposed && !_writing, "space is preallocated only between checkpoints");
        HasReserve();
        return TryPreallocateExtent();
    }

    /// <summary>
    /// Truncates one step of the file's free tail, keeping what <see cref="Preallocate"/> would allocate again. Returns true
    /// while more remains. Runs on the checkpoint loop between checkpoints.
    /// </summary>
    public bool Trim()
    {
        lock (_lock)
            Invariant.That(!_disposed && !_writing, "the file is truncated only between checkpoints");
        ReleaseReplaced();
        // After a mass deletion the file is too large for the new state. Reclaim space now, so that a peer that is still reading
        // the large old checkpoint does not delay the truncation for long.
        while (Slots.Slots > SoftBoundSlots && TryReclaimSpace()) { }

        // Do not shrink the file while pages are being evicted to it, because the space would soon be needed again, unless the
        // file is too large or disk space is short.
        if (Slots.Evicts && Slots.Slots <= RunGrowthLimit && MissingBytes <= 0)
            return false;
        return Slots.Trim(SlotsKeptFree);
    }

    /// <summary>
    /// If pages are being evicted, drops some free slots from the OS page cache. Returns true while more remain. Runs on the
    /// checkpoint loop after a checkpoint.
    /// </summary>
    public bool DropFreeSlotsFromCache() => Slots.DropFreeSlotsFromCache();

    /// <summary>
    /// Opens a reader for the newest checkpoint, or for what was salvaged from a corrupt one. The checkpoint is retained until
    /// the reader is disposed. Returns null if there is none.
    /// </summary>
    public CheckpointReader? OpenReader()
    {
        lock (_lock)
        {
            (CheckpointState? state, TableNode? table) =
                _servesSalvaged && _newest is null ? (_salvaged, _salvagedTable) : (_newest, _newestTable);
            if (_disposed || state is null)
                return null;
            var reader = new CheckpointReader(this, state, table!);
            _readers.Add(reader);
            return reader;
        }
    }

    /// <summary>Closes the file, once the last reader and the last store are disposed.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            if (_disposed)
                return;
            _disposed = true;
            CloseWhenUnused();
        }
    }

    internal static string DirectoryOf(string path) => Path.GetDirectoryName(path) is { Length: > 0 } directory ? directory : ".";

    internal void Commit(FrozenPages frozen, TableEntry rootEntry, TableNode root, SlotMap map)
    {
        lock (_superblocks)
        {
            (CheckpointState? newest, CheckpointState? kept) = Locked(_ => (_newest, CheckpointToRetain()));
            int place = kept is null ? NextSuperblockSlot : 1 - kept.SuperblockSlot;
            var superblock = new Superblock(frozen.Info, _lastSequence + 1, rootEntry, (uint)frozen.AllocatedPages, map.End);
            WriteSuperblock(superblock, place, erasesOther: kept is null && _lastSequence > 0);
            lock (_lock)
            {
                _replaced = newest != kept && frozen.File is not null ? newest : null;
                _readFromOlder = frozen.File is not null;
                SetNewest(new CheckpointState(superblock, place, map), root, kept, frozen.Slots);
            }
        }

        Slots.Sweep();
        DiscardLeftovers();
    }

    /// <summary>
    /// Makes a checkpoint the newest one, after its superblock has become durable. The caller must hold the lock.
    /// </summary>
    private void SetNewest(CheckpointState state, TableNode table, CheckpointState? older, StoreSlots? committed)
    {
        (_newest, _newestTable, _older) = (state, table, older);
        (_salvaged, _salvagedTable) = (null, null);
        _lastSequence = state.Superblock.Sequence;
        _writing = _installing = false;
        Slots.EndCheckpoint(KeptMaps(), committed);
    }

    internal void WriterEnded()
    {
        lock (_lock)
        {
            if (!_writing)
                return;
            _writing = _installing = false;
            Slots.EndCheckpoint(KeptMaps(), committed: null);
        }

        Slots.Sweep();
    }

    /// <summary>
    /// Registers a page store that reads from this file. The file stays open until the store calls <see cref="StoreClosed"/>,
    /// even if this object is disposed first.
    /// </summary>
    internal StoreSlots StoreOpened()
    {
        lock (_lock)
        {
            _stores++;
            return Slots.Open();
        }
    }

    internal void StoreClosed(StoreSlots store)
    {
        lock (_lock)
        {
            _stores--;
            StoreSwitchedTable();
            Slots.Close(store);
            CloseWhenUnused();
        }

        Slots.Sweep();
    }

    /// <summary>Reads and verifies one page. Safe to call from any thread.</summary>
    /// <exception cref="CheckpointCorruptedException">The page is corrupt.</exception>
    /// <exception cref="DiskException">The disk cannot read the page.</exception>
    internal void ReadPage(TableEntry place, uint page, Span<byte> destination)
    {
        int read = _file.ReadAt((long)place.Slot * PageStore.PageSize, destination);
        if (read == PageStore.PageSize && PageRun.Matches(place, destination))
            return;
        throw new CheckpointCorruptedException(_path, CheckpointCorruption.ForPage(Newest?.Index.Value, page, place));
    }

    /// <summary>
    /// Reads and verifies one page if that is possible without blocking on the disk. Returns false otherwise, or if the page is
    /// corrupt; the caller then uses <see cref="ReadPage"/>, which reports errors. Safe to call from any thread.
    /// </summary>
    internal bool TryReadPageNow(TableEntry place, Span<byte> destination) =>
        _file.TryReadNow((long)place.Slot * PageStore.PageSize, destination) && PageRun.Matches(place, destination);

    /// <summary>
    /// Hints to the OS that <see cref="ReadPage"/> will soon be called for this page. Safe to call from any thread.
    /// </summary>
    internal void Prefetch(TableEntry place) =>
        _file.Advise(DiskAdvice.ReadSoon, (long)place.Slot * PageStore.PageSize, PageStore.PageSize);

    /// <summary>Like <see cref="ReadPage"/>, but returns false if the page is corrupt or unreadable.</summary>
    internal bool TryReadPage(TableEntry place, Span<byte> destination) =>
        SlotRead.TryReadAt(_file, (long)place.Slot * PageStore.PageSize, destination) == PageStore.PageSize
        && PageRun.Matches(place, destination);

    internal void ReaderClosed(CheckpointReader reader)
    {
        lock (_lock)
        {
            _readers.Remove(reader);
            CloseWhenUnused();
        }

        FreeUnreferencedSlots();
    }

    private SlotWriter NewWriter() => new(Slots, Options.SliceBytes / PageStore.PageSize);

    private void CloseWhenUnused()
    {
        if (_disposed && _readers.Count == 0 && _stores == 0)
            _file.Dispose();
    }

    /// <summary>
    /// Frees unreferenced slots after the set of retained or open checkpoints has changed. Until then, the slots of both the old
    /// and the new set count as used.
    /// </summary>
    private void FreeUnreferencedSlots()
    {
        lock (_lock)
            Slots.SetKept(KeptMaps());
        Slots.Sweep();
    }

    private IEnumerable<SlotMap> KeptMaps() => Protected().Select(state => state.Map);

    private IEnumerable<CheckpointState> Protected()
    {
        foreach (CheckpointState state in Kept())
            yield return state;
        foreach (CheckpointReader reader in _readers)
            yield return reader.State;
    }

    private T Locked<T>(Func<CheckpointFile, T> read)
    {
        lock (_lock)
            return read(this);
    }

    private void ReadStates()
    {
        List<(Superblock Superblock, int Place)> found = Superblock.ReadAll(_file, _corruptions.Add);
        if (found is [var newest, ..])
            _lastSequence = newest.Superblock.Sequence;
        ListedAtOpen = [.. found.Select(state => state.Superblock.Info)];
        foreach ((Superblock superblock, int place) in found)
        {
            if (TryReadState(superblock, place) is not { } read)
                continue;
            if (_newest is null)
                (_newest, _newestTable) = read;
            else
                _older = read.State;
        }

        FreeUnreferencedSlots();
    }

    private void FallBack()
    {
        Superblock? superblock = _older?.Superblock;
        (CheckpointState State, TableNode Table)? older = superblock is null
            ? null
            : TryReadState(superblock, _older!.SuperblockSlot);
        lock (_lock)
        {
            _newest = older?.State;
            _newestTable = older?.Table;
            _older = null;
        }

        FreeUnreferencedSlots();
    }

    // The superblock may have been read from the page cache without being on disk, even after a failed fsync, so it is written
    // and synced again.
    private void MakeDurable()
    {
        if (_newest is null)
            return;
        _file.WriteAt((long)_newest.SuperblockSlot * PageStore.PageSize, _newest.Superblock.Encode());
        Slots.SyncFile();
    }

    private (CheckpointState State, TableNode Table)? TryReadState(Superblock superblock, int place)
    {
        try
        {
            (TableNode? root, SlotMap map) = TableReader.Read(
                _file,
                superblock,
                corruption => throw new CheckpointCorruptedException(_path, corruption),
                _newest?.Superblock.Root ?? default,
                _newestTable
            );
            return (new CheckpointState(superblock, place, map), root!);
        }
        catch (CheckpointCorruptedException corrupted)
        {
            _corruptions.Add(corrupted.Corruption);
            return null;
        }
    }
}
