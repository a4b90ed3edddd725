using System.Numerics;
using RaftQueue.Primitives;

namespace RaftQueue.Storage;

/// <summary>
/// A shard's contiguous entries in index order. This is a ring buffer that grows and shrinks, and removes entries from either end
/// in constant time per entry. Not thread-safe.
/// </summary>
internal sealed class EntrySlots
{
    private const int InitialCapacity = 64;

    private EntrySlot[] _ring = new EntrySlot[InitialCapacity];
    private int _start;

    public int Count { get; private set; }

    public int Capacity => _ring.Length;

    /// <summary>Gets the term and index of the log entry that precedes the first stored one.</summary>
    public LogPosition Base { get; private set; }

    public LogIndex FirstIndex => Base.Index.Next;

    public LogPosition Last => Count == 0 ? Base : new LogPosition(At(Base.Index + Count).Term, Base.Index + Count);

    public bool Holds(LogIndex index) => index > Base.Index && index - Base.Index <= Count;

    public ref EntrySlot At(LogIndex index)
    {
        Invariant.That(Holds(index), "only stored entries are looked up");
        return ref _ring[(_start + (int)(index - Base.Index) - 1) & (_ring.Length - 1)];
    }

    /// <summary>
    /// Returns the term of a stored entry or of the entry just before the first stored one, or null for any other index.
    /// </summary>
    public Term? TermAt(LogIndex index) =>
        index == Base.Index ? Base.Term
        : Holds(index) ? At(index).Term
        : null;

    public bool Contains(LogPosition position) => TermAt(position.Index) == position.Term;

    public void Add(EntrySlot slot)
    {
        if (Count == _ring.Length)
            Resize(_ring.Length * 2);
        _ring[(_start + Count) & (_ring.Length - 1)] = slot;
        Count++;
    }

    /// <summary>
    /// Removes the entries after <paramref name="index"/>, which must be the index of a stored entry or the index just before the
    /// first one.
    /// </summary>
    public void TruncateAfter(LogIndex index)
    {
        Invariant.That(index >= Base.Index, "the log is not truncated before its base");
        while (Count > 0 && Base.Index + Count > index)
        {
            At(Base.Index + Count) = default;
            Count--;
        }
    }

    /// <summary>
    /// Removes the entries up to and including <paramref name="index"/>. That index must belong to a stored entry or to the entry
    /// just before the first stored one (<c>Base</c>).
    /// </summary>
    public void RemoveThrough(LogIndex index)
    {
        while (Base.Index < index)
        {
            LogIndex first = FirstIndex;
            ref EntrySlot slot = ref At(first);
            Base = new LogPosition(slot.Term, first);
            slot = default;
            _start = (_start + 1) & (_ring.Length - 1);
            Count--;
        }

        if (Count < _ring.Length / 8)
            Resize((int)BitOperations.RoundUpToPowerOf2((uint)(2 * Count)));
    }

    public void Reset(LogPosition newBase)
    {
        _ring = new EntrySlot[InitialCapacity];
        _start = 0;
        Count = 0;
        Base = newBase;
    }

    private void Resize(int capacity)
    {
        capacity = Math.Max(InitialCapacity, capacity);
        if (capacity == _ring.Length)
            return;
        var ring = new EntrySlot[capacity];
        for (int index = 0; index < Count; index++)
        {
            ring[index] = _ring[(_start + index) & (_ring.Length - 1)];
        }

        _ring = ring;
        _start = 0;
    }
}
