using System.Numerics;
using System.Runtime.InteropServices;

namespace RaftQueue.Pages;

/// <summary>
/// A set of slots of a checkpoint file. It is a bitmap in lazily allocated blocks of 32,768 slots (4 KiB), so the cost of adding
/// or removing a slot does not depend on the file's size. Not thread-safe.
/// </summary>
internal sealed class SlotMap
{
    /// <summary>
    /// The number of 64-bit words in one block of this bitmap. Each bit represents one 4 KiB slot of the checkpoint file.
    /// </summary>
    public const int BlockWords = 512;

    private const int BlockShift = 9;

    private ulong[]?[] _blocks = [];

    /// <summary>The number of fixed-size blocks into which the bitmap of slots is divided. Some of them may be empty.</summary>
    public int Blocks => _blocks.Length;

    public bool Contains(uint slot) => (WordAt(slot >> 6) >> (int)(slot & 63) & 1) != 0;

    /// <summary>Adds a slot. Returns false if it was already in the map.</summary>
    public bool Add(uint slot)
    {
        ref ulong word = ref Writable(slot >> 6);
        ulong bit = 1UL << (int)(slot & 63);
        bool added = (word & bit) == 0;
        word |= bit;
        return added;
    }

    public void Remove(uint slot)
    {
        if (Contains(slot))
            Writable(slot >> 6) &= ~(1UL << (int)(slot & 63));
    }

    /// <summary>Returns the bitmap of the 64 slots that start at slot 64 * <paramref name="word"/>.</summary>
    public ulong WordAt(uint word)
    {
        uint block = word >> BlockShift;
        return block < (uint)_blocks.Length && _blocks[block] is { } words ? words[word & (BlockWords - 1)] : 0;
    }

    /// <summary>
    /// Adds up to 64 slots to the set. <c>word</c> is the index of a 64-bit word of the bitmap, and <c>slots</c> holds the bits
    /// to set in it.
    /// </summary>
    public void AddToWord(uint word, ulong slots)
    {
        if (slots != 0)
            Writable(word) |= slots;
    }

    /// <summary>
    /// Removes slots from the 64 that start at slot 64 * <c>word</c>. Each bit that is set in <paramref name="slots"/> removes
    /// one slot.
    /// </summary>
    public void RemoveFromWord(uint word, ulong slots)
    {
        if ((WordAt(word) & slots) != 0)
            Writable(word) &= ~slots;
    }

    /// <summary>
    /// Returns one block of the bitmap as 64-bit words, with one bit per slot. The span may be empty if none of the block's slots
    /// is in the set.
    /// </summary>
    public ReadOnlySpan<ulong> Block(int block) => block < _blocks.Length ? _blocks[block] : default;

    /// <summary>
    /// Adds to the set all slots whose bits are set in <c>words</c>, the bitmap for block number <c>block</c>. The span must be
    /// empty or have <see cref="BlockWords"/> elements.
    /// </summary>
    public void AddBlock(int block, ReadOnlySpan<ulong> words)
    {
        if (words.IndexOfAnyExcept(0UL) >= 0)
            Join(WritableBlock((uint)block), words);
    }

    public void RemoveBlock(int block, ReadOnlySpan<ulong> words)
    {
        if (Block(block).IsEmpty)
            return;
        Span<ulong> own = _blocks[block];
        for (int i = 0; i < own.Length; i++)
            own[i] &= ~words[i];
    }

    public void SetBlock(int block, ReadOnlySpan<ulong> words)
    {
        if (!Block(block).IsEmpty || words.IndexOfAnyExcept(0UL) >= 0)
            words.CopyTo(WritableBlock((uint)block));
    }

    /// <summary>
    /// Adds the slots of <paramref name="from"/>, which must be empty or have the same length, to <paramref name="to"/>.
    /// </summary>
    public static void Join(Span<ulong> to, ReadOnlySpan<ulong> from)
    {
        Span<Vector<ulong>> joined = MemoryMarshal.Cast<ulong, Vector<ulong>>(to);
        ReadOnlySpan<Vector<ulong>> added = MemoryMarshal.Cast<ulong, Vector<ulong>>(from);
        for (int i = 0; i < added.Length; i++)
            joined[i] |= added[i];
    }

    public void AddAll(SlotMap other)
    {
        for (int block = 0; block < other.Blocks; block++)
            AddBlock(block, other.Block(block));
    }

    public SlotMap Clone() => new() { _blocks = [.. _blocks.Select(block => (ulong[]?)block?.Clone())] };

    /// <summary>One above the highest slot in the map; 0 when it is empty.</summary>
    public uint End
    {
        get
        {
            for (int block = _blocks.Length - 1; block >= 0; block--)
            {
                int word = Block(block).LastIndexOfAnyExcept(0UL);
                if (word >= 0)
                    return (((uint)block << BlockShift) + (uint)word << 6)
                        + 64
                        - (uint)BitOperations.LeadingZeroCount(_blocks[block]![word]);
            }

            return 0;
        }
    }

    public long Count() => _blocks.Sum(block => (long)CountIn(block));

    public static int CountIn(ReadOnlySpan<ulong> words)
    {
        int count = 0;
        foreach (ulong word in words)
            count += BitOperations.PopCount(word);
        return count;
    }

    /// <summary>Returns the lowest slot at or after <paramref name="from"/> that is not in the map.</summary>
    public uint NextAbsent(uint from) => Next(from, isPresent: false);

    /// <summary>
    /// Returns the lowest slot at or after <paramref name="from"/> that is in the map, or a value of at least <see cref="End"/>
    /// if there is none.
    /// </summary>
    public uint NextPresent(uint from) => Next(from, isPresent: true);

    /// <summary>
    /// Finds the first run of <paramref name="length"/> (at most 64) adjacent slots that are not in the map, from
    /// <paramref name="from"/> up to but excluding <paramref name="end"/>. Examines 64 slots per step.
    /// </summary>
    public bool TryFindAbsent(uint from, uint end, int length, out uint first)
    {
        for (uint word = from >> 6; (word << 6) + (ulong)length <= end; word++)
        {
            UInt128 absent = new(~WordAt(word + 1), ~WordAt(word));
            if (word == from >> 6)
                absent &= UInt128.MaxValue << (int)(from & 63);
            for (int known = 1; known < length && absent != 0; )
            {
                int step = Math.Min(known, length - known);
                absent &= absent >> step;
                known += step;
            }

            ulong starts = (ulong)absent;
            if (starts == 0)
                continue;
            first = (word << 6) + (uint)BitOperations.TrailingZeroCount(starts);
            return first + (ulong)length <= end;
        }

        first = 0;
        return false;
    }

    private uint Next(uint from, bool isPresent)
    {
        for (uint word = from >> 6; word >> BlockShift < (uint)_blocks.Length; word++)
        {
            ulong found = isPresent ? WordAt(word) : ~WordAt(word);
            if (word == from >> 6)
                found &= ulong.MaxValue << (int)(from & 63);
            if (found != 0)
                return (word << 6) + (uint)BitOperations.TrailingZeroCount(found);
        }

        return Math.Max(from, (uint)_blocks.Length << (BlockShift + 6));
    }

    private ref ulong Writable(uint word) => ref WritableBlock(word >> BlockShift)[word & (BlockWords - 1)];

    private ulong[] WritableBlock(uint block)
    {
        if (block >= (uint)_blocks.Length)
            Array.Resize(ref _blocks, Math.Max((int)block + 1, _blocks.Length * 3 / 2));
        return _blocks[block] ??= new ulong[BlockWords];
    }

    /// <summary>Appends the runs of adjacent slots in one word of a map, whose lowest bit is <paramref name="first"/>.</summary>
    public static void AddRuns(List<(uint First, uint Count)> runs, uint first, ulong slots)
    {
        while (slots != 0)
        {
            int skip = BitOperations.TrailingZeroCount(slots);
            int count = BitOperations.TrailingZeroCount(~(slots >> skip));
            uint begin = first + (uint)skip;
            if (runs.Count > 0 && runs[^1] is var last && last.First + last.Count == begin)
                runs[^1] = (last.First, last.Count + (uint)count);
            else
                runs.Add((begin, (uint)count));
            slots = skip + count >= 64 ? 0 : slots & (ulong.MaxValue << (skip + count));
        }
    }
}
