using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

// Copy-on-write: tracks which pages have changed and which frames a checkpoint in progress still reads.
public sealed unsafe partial class PageStore
{
    private PageSet _dirty = new(); // allocated pages that changed since the last freeze
    private PageSet _freed = new(); // pages that were freed since the last freeze and not reallocated

    // file locations of dirty pages that were written out for eviction and have not changed since
    private PageLocations _saved = new();
    private TableNode? _baseTable; // the last checkpoint's page table, which locates the pages that have not changed since
    private FrozenPages? _frozen;

    // progress of undoing an aborted checkpoint: its pages below this number have been marked dirty again
    private uint _rolledBackThrough;
    private readonly Queue<PageFrames> _abandonedFrames = new(); // frames from aborted checkpoints that must be released
    private readonly List<uint> _releasing = [];

    /// <summary>The number of pages changed or freed since the last snapshot for a checkpoint was taken.</summary>
    public int DirtyPages => _dirty.Count + _freed.Count;

    /// <summary>
    /// Whether the last checkpoint snapshot is still being written or, after an abort, rolled back. <c>Freeze</c> must not take
    /// another snapshot until that completes.
    /// </summary>
    public bool IsFrozen
    {
        get
        {
            CleanUpStep();
            return _frozen is not null;
        }
    }

    /// <summary>
    /// Takes a snapshot of the state for a checkpoint; later writes copy a page first. This takes constant time, regardless of
    /// how many pages exist or have changed. No page may be pinned, and the previous snapshot must be finished.
    /// </summary>
    public FrozenPages Freeze(CheckpointInfo info)
    {
        Invariant.That(_pins == 0, "no page is pinned across a freeze");
        Invariant.That(info.Membership.Length <= CheckpointInfo.MaxMembershipBytes, "the membership fits in the superblock");
        while (_frozen is { State: not FrozenState.Open })
            CleanUpStep();
        Invariant.That(_frozen is null, "only one checkpoint is written at a time");
        _frozen = new FrozenPages(
            info,
            (_dirty, _freed, _saved),
            (_entries, _pool),
            (_file, _slots, _baseTable),
            (int)AllocatedPages
        );
        _dirty = new PageSet();
        _freed = new PageSet();
        _saved = new PageLocations();
        if (_slots is not null)
        {
            _slots.LivePages = AllocatedPages;
            _file!.Slots.FreezeEvicted(_slots);
        }

        return _frozen;
    }

    /// <summary>
    /// Detaches a memory buffer (frame) from the page that it holds. The frame is freed immediately, unless the checkpoint in
    /// progress has yet to copy the page from it.
    /// </summary>
    private void DetachFrame(uint page, uint frame)
    {
        if (_frozen is { State: FrozenState.Open } frozen && frozen.Changed.Contains(page))
        {
            lock (frozen.Gate)
            {
                if (TryHandOver(frozen, page, frame))
                    return;
            }
        }

        ReleaseFrame(frame);
    }

    /// <summary>
    /// If the checkpoint being written has yet to copy the page from this frame (in-memory page buffer), transfers ownership of
    /// the frame to the checkpoint and returns true. The caller must hold <see cref="FrozenPages.Gate"/>.
    /// </summary>
    private bool TryHandOver(FrozenPages frozen, uint page, uint frame)
    {
        if (!frozen.NeedsFrameOf(page))
            return false;
        frozen.HandedOver.Add(page, frame);
        _owners[frame] = page | HandedOverFlag;
        return true;
    }

    /// <summary>Copies a page that is about to change to a new frame, if the checkpoint still needs its current frame.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private ulong Unshare(uint page)
    {
        _entry[page] += PageEntries.ReadPin; // keeps the page from being evicted while a frame is freed for the copy
        uint frame = TakeFrame();
        ulong entry = _entry[page] - PageEntries.ReadPin;
        uint shared = (uint)(entry & PageEntries.FrameMask);
        bool left = false;
        if (_frozen is { State: FrozenState.Open } frozen)
        {
            lock (frozen.Gate)
            {
                left = TryHandOver(frozen, page, shared);
                if (left)
                {
                    Unsafe.CopyBlock(_pool.Pointer(frame), _pool.Pointer(shared), PageSize);
                    entry = (entry & ~PageEntries.FrameMask) | frame;
                    _owners[frame] = page;
                }
            }
        }

        if (!left)
            ReleaseFrame(frame);
        _entry[page] = entry;
        return entry;
    }

    /// <summary>Whether a finished checkpoint has left work for <see cref="CleanUpStep"/>.</summary>
    public bool NeedsCleanup => _abandonedFrames.Count > 0 || _frozen is { State: not FrozenState.Open };

    /// <summary>
    /// Performs one bounded step of cleanup after a checkpoint, and returns true while more remains. After a commit, the frames
    /// kept for the checkpoint are freed in one step. After an abort, they are freed incrementally and the checkpoint's changes
    /// become dirty again. Call this between entries; the store remains fully usable between steps.
    /// </summary>
    public bool CleanUpStep()
    {
        ReleaseSome();
        if (_frozen is not { } frozen)
            return _abandonedFrames.Count > 0;
        // read the checkpoint's status first: if it has finished, ReturnCopied below is then sure to see all frames that it
        // copied
        FrozenState state = frozen.State;
        frozen.ReturnCopied();
        if (state == FrozenState.Open)
            return _abandonedFrames.Count > 0;
        if (state == FrozenState.Committed)
        {
            Invariant.That(frozen.HandedOver.Count == 0, "a committed checkpoint has copied all handed-over frames");
            _baseTable = frozen.CommittedTable;
            _frozen = null;
            _file?.StoreSwitchedTable();
        }
        else
        {
            if (frozen.HandedOver.Count > 0)
                _abandonedFrames.Enqueue(frozen.TakeHandedOver());
            if (!RollBackSome(frozen))
            {
                _frozen = null;
                _rolledBackThrough = 0;
            }
        }

        return _abandonedFrames.Count > 0 || _frozen is not null;
    }

    /// <summary>Frees a bounded number of the in-memory page buffers (frames) that aborted checkpoints still hold.</summary>
    private void ReleaseSome()
    {
        if (!_abandonedFrames.TryPeek(out PageFrames? left))
            return;
        _releasing.Clear();
        left.TakeSome(_options.StepPages, _releasing);
        foreach (uint frame in _releasing)
            ReleaseFrame(frame);
        if (left.Count == 0)
            _abandonedFrames.Dequeue();
    }

    /// <summary>
    /// Marks a bounded number of an aborted checkpoint's changed pages as dirty again, so that the next checkpoint includes them.
    /// For pages not processed yet, the file location is still looked up in the aborted snapshot. Returns false when all are
    /// done.
    /// </summary>
    private bool RollBackSome(FrozenPages frozen)
    {
        for (int i = 0; i < _options.StepPages; i++)
        {
            if (frozen.NextFrom(_rolledBackThrough, out bool isFreed) is not { } page)
                return false;
            if (!isFreed)
                RollBack(frozen, page);
            else if (!_dirty.Contains(page))
                _freed.Add(page);
            _rolledBackThrough = page + 1;
        }

        return true;
    }

    private void RollBack(FrozenPages frozen, uint page)
    {
        TableEntry location = frozen.Locations[page];
        if (_freed.Contains(page) || !_dirty.Add(page))
        {
            if (!location.IsEmpty)
                _file!.Slots.Release(_slots, location.Slot, SlotUse.Frozen);
            return;
        }

        _entry[page] &= ~PageEntries.Saved;
        if (location.IsEmpty)
            return;
        _file!.Slots.Move(_slots!, location.Slot, SlotUse.Frozen, SlotUse.Evicted);
        _saved.Set(page, location);
        _entry[page] |= PageEntries.Saved;
    }
}
