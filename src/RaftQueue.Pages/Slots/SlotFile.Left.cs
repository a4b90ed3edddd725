using System.Numerics;

namespace RaftQueue.Pages;

// Slots that hold leftover pages of an interrupted transfer. Nothing references them. They are held until another transfer has
// scanned them, the next checkpoint is committed, or their space is needed.
internal sealed partial class SlotFile
{
    private SlotMap _left = new();

    /// <summary>The number of held slots.</summary>
    public long LeftCount
    {
        get
        {
            lock (_gate) return _left.Count();
        }
    }

    /// <summary>
    /// Holds the free slots in which an earlier process may have left pages of a transfer. Must be called before any slot is
    /// taken.
    /// </summary>
    /// <param name="groups">The numbers of the 64-slot groups that the transfer used, or null for all groups.</param>
    public void HoldFree(SlotMap? groups)
    {
        lock (_gate)
        {
            for (uint word = 0; word << 6 < _slots; word++)
            {
                if (groups is not null && !groups.Contains(word)) continue;
                ulong free = ~Busy.WordAt(word);
                if (word == 0) free &= ulong.MaxValue << (int)Superblock.Places;
                if (_slots - (word << 6) < 64) free &= (1UL << (int)(_slots & 63)) - 1;
                _left.AddToWord(word, free);
                Busy.AddToWord(word, free);
                _free -= BitOperations.PopCount(free);
            }
        }
    }

    /// <summary>
    /// Assigns the held slots of the next group of 64 to the checkpoint in progress. Returns false if there are no more.
    /// </summary>
    /// <param name="next">The first slot to examine. It is advanced past the group.</param>
    /// <param name="first">The first slot of the group, whether it is held or not.</param>
    /// <param name="slots">A bitmap of the group's slots that were taken.</param>
    public bool TryTakeLeft(ref uint next, out uint first, out ulong slots)
    {
        lock (_gate)
        {
            uint word = _left.NextPresent(next) >> 6;
            (first, slots) = (word << 6, _left.WordAt(word));
            if (slots == 0) return false;
            next = first + 64;
            _left.RemoveFromWord(word, slots);
            _checkpoint.AddToWord(word, slots);
            return true;
        }
    }

    /// <summary>Returns the slots that <see cref="TryTakeLeft"/> took to the held set.</summary>
    public void HoldAgain(uint first, ulong slots)
    {
        lock (_gate)
        {
            _checkpoint.RemoveFromWord(first >> 6, slots);
            _left.AddToWord(first >> 6, slots);
        }
    }

    /// <summary>Makes a held slot part of the checkpoint in progress. Returns false if the slot is no longer held.</summary>
    public bool TryUseLeft(uint slot)
    {
        lock (_gate)
        {
            if (!_left.Contains(slot)) return false;
            _left.Remove(slot);
            _checkpoint.Add(slot);
            return true;
        }
    }

    /// <summary>Holds the slots of an interrupted transfer, so that the next transfer need not fetch their pages again.</summary>
    public void HoldTaken()
    {
        int blocks;
        lock (_gate) blocks = _checkpoint.Blocks;
        for (int block = 0; block < blocks; block++)
        {
            lock (_gate) _left.AddBlock(block, _checkpoint.Block(block));
        }
    }

    /// <summary>
    /// Releases all held slots, because the space is needed or the transfer is over. Returns false if none were held.
    /// </summary>
    public bool GiveUpLeft()
    {
        lock (_gate)
        {
            if (_left.End == 0) return false;
            _left = new SlotMap();
        }

        Sweep();
        return true;
    }
}
