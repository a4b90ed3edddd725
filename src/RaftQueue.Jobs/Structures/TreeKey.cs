using System.Runtime.CompilerServices;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Structures;

/// <summary>
/// A <see cref="TreeEntry"/> packed into a 152-bit number. <c>High</c> holds Major (48 bits) and the upper 16 bits of
/// Minor, <c>Middle</c> the lower 40 bits of Minor and the upper 24 bits of the value, and <c>Low</c> the lower 24 bits
/// of the value.
/// </summary>
internal readonly struct TreeKey(ulong high, ulong middle, uint low)
{
    public readonly ulong High = high;
    public readonly ulong Middle = middle;
    public readonly uint Low = low;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static TreeKey From(in TreeEntry entry)
    {
        Invariant.That((ulong)entry.Major <= TreeEntry.MaxMajor, "a tree entry's major key fits in 48 bits");
        Invariant.That((ulong)entry.Minor <= TreeEntry.MaxMinor, "a tree entry's minor key fits in 56 bits");
        Invariant.That((ulong)entry.Value <= TreeEntry.MaxValue, "a tree entry's value fits in 48 bits");
        return new TreeKey(
            ((ulong)entry.Major << 16) | ((ulong)entry.Minor >> 40),
            ((ulong)entry.Minor << 24) | ((ulong)entry.Value >> 24),
            (uint)entry.Value & 0xFFFFFF
        );
    }

    public TreeEntry ToEntry() =>
        new((long)(High >> 16), (long)(((High & 0xFFFF) << 40) | (Middle >> 24)), (long)(((Middle & 0xFFFFFF) << 24) | Low));

    public bool IsLessThan(in TreeKey other) =>
        High != other.High ? High < other.High
        : Middle != other.Middle ? Middle < other.Middle
        : Low < other.Low;

    public bool IsSameAs(in TreeKey other) => High == other.High && Middle == other.Middle && Low == other.Low;
}
