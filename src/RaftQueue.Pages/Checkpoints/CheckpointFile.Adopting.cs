using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Installing another node's checkpoint.
public sealed partial class CheckpointFile
{
    // The readable part of a corrupt checkpoint, whose intact pages need not be fetched from a peer. It is kept only while there
    // is no other checkpoint.
    private CheckpointState? _salvaged;
    private TableNode? _salvagedTable;
    private bool _servesSalvaged;
    private bool _installing;
    private readonly FetchMarker _marker;

    // the page count of the checkpoint being fetched from a peer; after an interruption it stays set until the fetched pages are
    // discarded
    private long _fetchingPages;

    /// <summary>
    /// Starts to install another node's checkpoint on top of this file's newest one, or on top of what was salvaged from a
    /// corrupt one.
    /// </summary>
    /// <param name="verifyOwn">
    /// Whether to verify every local page before reusing it, which is needed if the reason for the transfer is corruption.
    /// Salvaged pages are always verified.
    /// </param>
    public CheckpointInstaller BeginInstall(bool verifyOwn)
    {
        if (!_marker.Exists)
            _marker.Set(0);
        lock (_lock)
        {
            Invariant.That(!_disposed && !_writing, "only one checkpoint is written at a time");
            if (_newest is null)
                KeepSalvaged();
            LocalPages own = _newest is { Superblock: var newest }
                ? new LocalPages(_file, newest.Root, _newestTable, newest.Pages, verifyOwn)
                : new LocalPages(
                    _file,
                    _salvaged?.Superblock.Root ?? default,
                    _salvagedTable,
                    _salvaged?.Superblock.Pages ?? 0,
                    verify: true
                );
            _writing = _installing = true;
            SetWritingPages(0);
            _file.Advise(DiskAdvice.CachePagesSeparately, 0, 0); // the incoming state may exceed the memory
            return new CheckpointInstaller(this, own, new LeftoverPages(_file, Slots), NewWriter());
        }
    }

    /// <summary>
    /// Marks the local checkpoint as corrupt or as the wrong state for this shard, so that it is no longer loaded or offered as
    /// valid. <see cref="BeginInstall"/> can still reuse its pages until there is another checkpoint. Must be called before
    /// anything is loaded.
    /// </summary>
    /// <param name="isOnlyCorrupt">
    /// Whether the state was correct but is corrupt. Its intact pages are then still served to peers that have corrupt pages too
    /// (see <see cref="OpenReader"/>).
    /// </param>
    public void Invalidate(bool isOnlyCorrupt)
    {
        lock (_lock)
        {
            Invariant.That(!_writing, "no checkpoint is being written when one is invalidated");
            _servesSalvaged = isOnlyCorrupt;
            _salvaged = _newest;
            _salvagedTable = _newestTable;
            _newest = null;
            _newestTable = null;
            _older = null;
            KeepSalvaged();
        }
    }

    internal void Commit(CheckpointInfo info, TableEntry rootEntry, TableNode root, SlotMap map, long pages)
    {
        lock (_superblocks)
        {
            int place = NextSuperblockSlot;
            var superblock = new Superblock(info, _lastSequence + 1, rootEntry, (uint)pages, map.End);

            // Erase the previous checkpoint, because its corrupt or diverged state may be why a peer's checkpoint was fetched. If
            // the new one turns out to be corrupt, it is repaired from a peer.
            WriteSuperblock(superblock, place, erasesOther: true);
            lock (_lock)
            {
                // Until the apply loop closes its current page store, that store still reads from the previous checkpoints, so
                // their space in the file must not be reused yet.
                Slots.HoldForStores([.. KeptMaps()]);
                Agreed = LogIndex.Max(Agreed, info.Index);
                SetNewest(new CheckpointState(superblock, place, map), root, older: null, committed: null);
            }
        }

        Slots.Sweep();
        DiscardLeftovers();
    }

    /// <summary>
    /// Returns the path of the marker file, which records that a peer's checkpoint is being fetched. It exists from the start of
    /// that transfer until the next checkpoint.
    /// </summary>
    public static string FetchingPath(string path) => path + ".fetching";

    /// <summary>Ends an aborted transfer. The pages fetched so far are kept for the next attempt.</summary>
    internal void InstallerEnded()
    {
        Slots.HoldTaken();
        WriterEnded();
    }

    /// <summary>
    /// Records that this slot of the checkpoint file holds a page or page table node that was fetched from a peer. Only one
    /// thread may call this at a time.
    /// </summary>
    internal void RecordFetchedSlot(uint slot) => _marker.Add(slot);

    /// <summary>
    /// Records the page count of the checkpoint being fetched from a peer, so that after a restart the file's size bound allows
    /// for the pages already fetched. Called from the checkpoint loop or the network.
    /// </summary>
    internal void SetFetchingPages(long pages)
    {
        lock (_lock)
        {
            if (pages == _fetchingPages)
                return;
            _fetchingPages = pages;
        }

        if (_marker.Exists)
            _marker.Set(pages);
    }

    /// <summary>
    /// Keeps free slots from being overwritten if they may contain pages that a checkpoint transfer would otherwise have to fetch
    /// from a peer. If the file has a valid checkpoint, these are the slots listed in the marker file of an interrupted transfer,
    /// if any. Otherwise all free slots are kept, because any of them may contain pages of a corrupt checkpoint.
    /// </summary>
    private void HoldLeftovers()
    {
        bool isMarked = _marker.TryRead(out _fetchingPages, out SlotMap groups);
        if (_newest is null)
            Slots.HoldFree(null);
        else if (isMarked)
            Slots.HoldFree(groups);
    }

    /// <summary>
    /// Frees the slots of pages kept from an interrupted checkpoint transfer, because the space is needed. Returns false if there
    /// are none.
    /// </summary>
    private bool ReleaseLeftovers()
    {
        if (!Slots.ReleaseLeftovers())
            return false;
        lock (_lock)
        {
            if (!_writing)
                _fetchingPages = 0;
        }

        return true;
    }

    /// <summary>
    /// Discards the pages kept from an interrupted checkpoint transfer, which a newer checkpoint has made obsolete. Runs on the
    /// checkpoint loop.
    /// </summary>
    private void DiscardLeftovers()
    {
        ReleaseLeftovers();
        lock (_lock)
            _fetchingPages = 0;
        _marker.Delete();
    }

    /// <summary>
    /// The slot for the next superblock. It never overwrites the only valid superblock, because the write may be torn.
    /// </summary>
    private int NextSuperblockSlot => Locked(_ => (_newest ?? _salvaged) is { } kept ? 1 - kept.SuperblockSlot : 0);

    private void WriteSuperblock(Superblock superblock, int place, bool erasesOther)
    {
        _file.WriteAt((long)place * PageStore.PageSize, superblock.Encode());
        Slots.SyncFile();
        if (!erasesOther)
            return;
        _file.WriteAt((1L - place) * PageStore.PageSize, new byte[PageStore.PageSize]);
        Slots.SyncFile();
    }

    private void KeepSalvaged()
    {
        if (_salvaged is null)
            Salvage();
        // recomputes which slots are in use, so that the intact pages of the corrupt checkpoint are not overwritten
        FreeUnreferencedSlots();
    }

    private void Salvage()
    {
        foreach ((Superblock superblock, int place) in Superblock.ReadAll(_file, _ => { }))
        {
            (TableNode? root, SlotMap map) = TableReader.Read(_file, superblock, _ => { });
            if (root is null)
                continue;
            _salvaged = new CheckpointState(superblock, place, map);
            _salvagedTable = root;
            return;
        }
    }
}
