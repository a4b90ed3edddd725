namespace RaftQueue.Pages;

// Recomputes the file's free slots after a checkpoint, reader or page store has released its slots. This sweep combines the
// bitmaps of all slot users one block at a time, so a thread that takes or releases a slot concurrently, especially the apply
// loop, waits for at most one block. A slot counts as used until its block has been swept, so it is never reused too early.
internal sealed partial class SlotFile
{
    private SlotMap[] _kept = []; // immutable maps of the checkpoints that are retained or being read

    /// <summary>
    /// Sets the checkpoints whose slots in the file must be kept, because they are retained or being read. Slots that none of
    /// them uses become free after <see cref="Sweep"/>.
    /// </summary>
    public void SetKept(IEnumerable<SlotMap> kept)
    {
        SlotMap[] maps = [.. kept];
        lock (_gate)
            _kept = maps;
    }

    /// <summary>
    /// Ends the checkpoint in progress, so that the slots allocated for it stay in use only if they are in
    /// <paramref name="kept"/>, the slot maps of the retained checkpoints. If it was committed, <paramref name="kept"/> includes
    /// its map, and <paramref name="committed"/> identifies the page store whose snapshot slots now belong to that map. The
    /// caller must then call <see cref="Sweep"/>.
    /// </summary>
    public void EndCheckpoint(IEnumerable<SlotMap> kept, StoreSlots? committed)
    {
        SlotMap[] maps = [.. kept];
        lock (_gate)
        {
            _kept = maps;
            _checkpoint = new SlotMap();
            _reservedForWriter = 0;
            if (committed is not null)
                committed.Frozen = new SlotMap();
        }
    }

    /// <summary>
    /// Frees the slots that are no longer used. Any thread may call this, but not while holding a lock that the apply loop takes.
    /// </summary>
    public void Sweep()
    {
        int block = 0;
        while (SweepNext(ref block)) { }
    }

    /// <summary>
    /// Recomputes which slots are free in the next block of the slot bitmaps. Returns false if all blocks are done.
    /// </summary>
    internal bool SweepNext(ref int block)
    {
        lock (_gate)
        {
            int blocks = Busy.Blocks;
            foreach (SlotMap map in _kept)
                blocks = Math.Max(blocks, map.Blocks);
            if (block < blocks)
            {
                SweepBlock(block++);
                return true;
            }

            _run = RunSlots;
            return false;
        }
    }

    private void SweepBlock(int block)
    {
        Span<ulong> used = stackalloc ulong[SlotMap.BlockWords];
        used.Clear();
        foreach (SlotMap map in _kept)
            SlotMap.Join(used, map.Block(block));
        _leftovers.RemoveBlock(block, used);
        SlotMap.Join(used, _leftovers.Block(block));
        SlotMap.Join(used, _checkpoint.Block(block));
        foreach (StoreSlots store in _stores)
        {
            SlotMap.Join(used, store.Evicted.Block(block));
            SlotMap.Join(used, store.Frozen.Block(block));
            SlotMap.Join(used, store.WriteBehind.Block(block));
            foreach (SlotMap held in store.Held)
                SlotMap.Join(used, held.Block(block));
        }

        _free += SlotMap.CountIn(Busy.Block(block)) - SlotMap.CountIn(used);
        Busy.SetBlock(block, used);
        _cached.AddBlock(block, used);
        _cursor = Math.Min(_cursor, Math.Max(Superblock.SlotCount, (uint)block * SlotMap.BlockWords * 64));
    }
}
