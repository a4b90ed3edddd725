using System.Numerics;

namespace RaftQueue.Pages;

// Slots with pages that were fetched by an interrupted transfer of a peer's checkpoint. No checkpoint references them. They are
// protected from reuse until another transfer has scanned them, the next checkpoint is committed, or their space is needed.
internal sealed partial class SlotFile
{
    private SlotMap _leftovers = new();

    /// <summary>
    /// The number of slots that are protected from reuse because they may hold pages of an interrupted checkpoint transfer.
    /// </summary>
    public long LeftoverCount
    {
        get
        {
            lock (_gate)
                return _leftovers.Count();
        }
    }

    /// <summary>
    /// Protects from reuse the free slots in which an earlier process may have left pages fetched from a peer's checkpoint. Must
    /// be called before any slot is allocated.
    /// </summary>
    /// <param name="groups">The numbers of the 64-slot groups to which pages were fetched, or null for all groups.</param>
    public void HoldFree(SlotMap? groups)
    {
        lock (_gate)
        {
            for (uint word = 0; word << 6 < _slots; word++)
            {
                if (groups is not null && !groups.Contains(word))
                    continue;
                ulong free = ~Busy.WordAt(word);
                if (word == 0)
                    free &= ulong.MaxValue << (int)Superblock.SlotCount;
                if (_slots - (word << 6) < 64)
                    free &= (1UL << (int)(_slots & 63)) - 1;
                _leftovers.AddToWord(word, free);
                Busy.AddToWord(word, free);
                _free -= BitOperations.PopCount(free);
            }
        }
    }

    /// <summary>
    /// Finds the next group of 64 slots that may contain pages from an interrupted checkpoint transfer, and assigns the slots
    /// with such pages to the checkpoint in progress, so that they can be scanned safely. Returns false if there are no more.
    /// </summary>
    /// <param name="next">The first slot to examine. It is advanced past the group.</param>
    /// <param name="first">The first slot of the group, whether it was assigned or not.</param>
    /// <param name="slots">A bitmap of the group's slots that were assigned.</param>
    public bool TryTakeLeftovers(ref uint next, out uint first, out ulong slots)
    {
        lock (_gate)
        {
            uint word = _leftovers.NextPresent(next) >> 6;
            (first, slots) = (word << 6, _leftovers.WordAt(word));
            if (slots == 0)
                return false;
            next = first + 64;
            _leftovers.RemoveFromWord(word, slots);
            _checkpoint.AddToWord(word, slots);
            return true;
        }
    }

    /// <summary>
    /// Undoes <see cref="TryTakeLeftovers"/> after the slots have been scanned. The slots are again marked as holding pages from
    /// an interrupted checkpoint transfer, which protects them from reuse.
    /// </summary>
    public void HoldAgain(uint first, ulong slots)
    {
        lock (_gate)
        {
            _checkpoint.RemoveFromWord(first >> 6, slots);
            _leftovers.AddToWord(first >> 6, slots);
        }
    }

    /// <summary>
    /// Reuses a file slot that an interrupted checkpoint transfer had already filled, by assigning it to the checkpoint in
    /// progress. Returns false if the slot has been released in the meantime.
    /// </summary>
    public bool TryUseLeftover(uint slot)
    {
        lock (_gate)
        {
            if (!_leftovers.Contains(slot))
                return false;
            _leftovers.Remove(slot);
            _checkpoint.Add(slot);
            return true;
        }
    }

    /// <summary>
    /// Protects from reuse the slots that an aborted transfer of a peer's checkpoint has filled, so that the next transfer need
    /// not fetch those pages again.
    /// </summary>
    public void HoldTaken()
    {
        int blocks;
        lock (_gate)
            blocks = _checkpoint.Blocks;
        for (int block = 0; block < blocks; block++)
        {
            lock (_gate)
                _leftovers.AddBlock(block, _checkpoint.Block(block));
        }
    }

    /// <summary>
    /// Frees all slots left by an interrupted transfer, because the space is needed or the transfer is over. Returns false if
    /// there were none.
    /// </summary>
    public bool ReleaseLeftovers()
    {
        lock (_gate)
        {
            if (_leftovers.End == 0)
                return false;
            _leftovers = new SlotMap();
        }

        Sweep();
        return true;
    }
}
