namespace RaftQueue.Pages;

// Compaction. After a mass deletion the file is much larger than the state, and the remaining pages are scattered across it. Each
// checkpoint then also moves pages, whether they changed or not, from the end of the file to free slots near its start, so that
// the file can be truncated. Those slots become free at the latest when both retained checkpoints hold the smaller state, and the
// data moved is less than half of the space freed. Compaction also runs if the disk is nearly full and the file had grown to
// allow contiguous writes.
public sealed partial class CheckpointWriter
{
    private Queue<uint>? _leavesToMove;
    private uint _highSlots; // the slot at which the file is to be truncated; data at or above it should be moved
    private bool _isMoveFinished;

    /// <summary>
    /// Moves the pages of one page table leaf to lower slots, so that the file can be truncated. Returns true if more may remain.
    /// </summary>
    private bool MoveSome()
    {
        _leavesToMove ??= PlanMoves();
        if (_isMoveFinished || !_leavesToMove.TryDequeue(out uint firstPage))
            return false;
        // A moved page occupies both its old and its new slot until the earlier checkpoints are dropped, so stop before moves use
        // the space reserved for changed pages.
        if (_file.Slots.FreeSlots <= _file.SlotsKeptFree)
            return false;
        return TryMove(firstPage);
    }

    /// <summary>
    /// Returns the first page number of each page table leaf that uses slots in the part of the file to be truncated. The queue
    /// is empty if no truncation is needed.
    /// </summary>
    private Queue<uint> PlanMoves()
    {
        var leaves = new Queue<uint>();
        uint? end = _file.TruncationTarget(_map.Count());
        _file.Slots.PreferBelow(end ?? uint.MaxValue);
        if (_root is null || end is null)
            return leaves;
        _highSlots = end.Value;
        foreach ((TableNode leaf, uint firstPage) in _root.Leaves())
        {
            int middle = (int)(firstPage >> 16);
            if (UsesHighSlots(_root[middle], _root.Child(middle)![(int)(firstPage >> 8) & 0xFF], leaf))
                leaves.Enqueue(firstPage);
        }

        return leaves;
    }

    private bool UsesHighSlots(TableEntry above, TableEntry own, TableNode leaf)
    {
        bool high = above.Slot >= _highSlots || own.Slot >= _highSlots;
        for (int i = leaf.NextUsed(0); i < TableNode.FanOut && !high; i = leaf.NextUsed(i + 1))
            high = leaf[i].Slot >= _highSlots;
        return high;
    }

    /// <summary>
    /// Moves the pages of one page table leaf out of the part of the file that is to be truncated. The leaf and its ancestors
    /// move by being rewritten. Returns false if there is no space.
    /// </summary>
    private bool TryMove(uint firstPage)
    {
        if (!TryOpenPath(firstPage))
            return false;
        TableNode leaf = _open[0]!;
        for (int i = leaf.NextUsed(0); i < TableNode.FanOut; i = leaf.NextUsed(i + 1))
        {
            // Changed pages are not moved, because the page store may have recorded their slots in order to read them back after
            // eviction.
            if (leaf[i].Slot < _highSlots || _frozen.Changed.Contains(firstPage + (uint)i))
                continue;
            if (!_out.TryNext(out uint slot, out Span<byte> block))
                return false;
            if (slot >= _highSlots)
            {
                _out.DiscardLast();
                _isMoveFinished = true; // no free slot is left below the point at which the file is to be truncated
                return true;
            }

            if (IsSyncDue)
                _file.Sync();
            if (_file.TryReadPage(leaf[i], block))
            {
                Replace(leaf, i, leaf[i] with { Slot = slot }, null);
            }
            else
            {
                _out.DiscardLast(); // the page is corrupt, which is reported when it is next needed
            }
        }

        return true;
    }
}
