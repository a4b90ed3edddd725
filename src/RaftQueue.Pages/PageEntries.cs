using System.Runtime.InteropServices;

namespace RaftQueue.Pages;

/// <summary>
/// One 64-bit word per page, in native memory, that records where the page is and how it is used. From the lowest bit: frame (24
/// bits), flags (8), the last step that touched the page (8), active write pins (12) and active read pins (12). Only the apply
/// loop writes entries; <see cref="FrozenPages"/> describes what the checkpoint loop may read.
/// </summary>
internal sealed unsafe class PageEntries : IDisposable
{
    public const ulong FrameMask = (1UL << 24) - 1;

    /// <summary>The page exists.</summary>
    public const ulong Allocated = 1UL << 24;

    /// <summary>The page is in memory; the frame field is valid.</summary>
    public const ulong Resident = 1UL << 25;

    /// <summary>
    /// Set if a dirty page's current content has also been written to the file, so that it can be evicted without another write.
    /// The flag has no meaning for pages that have not changed since the last checkpoint snapshot.
    /// </summary>
    public const ulong Saved = 1UL << 26;

    /// <summary>
    /// The page's use count, from 0 to 3. Each further step (an applied entry or a read) that accesses the page increments it,
    /// and each eviction sweep decrements it.
    /// </summary>
    public const ulong UseMask = 3UL << 27;

    public const ulong UseOne = 1UL << 27;

    /// <summary>
    /// The bits that identify the <see cref="WriteBehindBatch"/> that is writing a copy of the page to disk in the background, or
    /// 0 for none. They are cleared as soon as the page changes, which marks that copy as stale.
    /// </summary>
    public const ulong BatchTagMask = 7UL << BatchTagShift;

    public const int BatchTagShift = 29;
    public const int StepShift = 32;
    public const ulong StepMask = 0xFFUL << StepShift;
    public const ulong WritePin = 1UL << 40;
    public const ulong ReadPin = 1UL << 52;
    public const ulong ReadPins = ~(ReadPin - 1);
    public const ulong Pins = ~(WritePin - 1);
    public const ulong WritePins = Pins & ~ReadPins;

    // The maximum number of entries added in one growth step, so that a step zeroes at most 512 KiB of memory.
    private const uint MaxGrowth = 1 << 16;

    ~PageEntries() => NativeMemory.Free(Pointer);

    public ulong* Pointer { get; private set; }

    public uint Capacity { get; private set; }

    /// <summary>
    /// Grows the array to at least <paramref name="count"/> entries. New entries are zero, and <see cref="Pointer"/> may change.
    /// </summary>
    public void Grow(uint count)
    {
        uint capacity = Math.Max(1024, Capacity);
        while (capacity < count)
            capacity += Math.Min(capacity, MaxGrowth);
        Pointer = (ulong*)NativeMemory.Realloc(Pointer, (nuint)capacity * sizeof(ulong));
        NativeMemory.Clear(Pointer + Capacity, (nuint)(capacity - Capacity) * sizeof(ulong));
        Capacity = capacity;
    }

    public void Dispose()
    {
        NativeMemory.Free(Pointer);
        Pointer = null;
        Capacity = 0;
        GC.SuppressFinalize(this);
    }
}
