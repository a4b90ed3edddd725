using System.Numerics;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// Writes the 4 KiB blocks of a checkpoint to free slots, taking runs of adjacent slots and writing each run with one call. Not
/// thread-safe.
/// </summary>
/// <param name="slots">The file's slot allocator.</param>
/// <param name="maxBlocks">The maximum length of a run.</param>
internal sealed class SlotWriter(SlotFile slots, int maxBlocks)
{
    private byte[] _buffer = []; // sized for the longest run of adjacent slots so far
    private uint _runStart;
    private int _runLength;
    private int _filled; // how many of the currently allocated adjacent slots have a block in the buffer
    private int _flushed; // the number of buffered blocks that have been written to the file

    /// <summary>The total number of blocks added.</summary>
    public long BlocksPut { get; private set; }

    /// <summary>
    /// Provides the next slot and its buffer, which the caller must fill immediately. Returns false if no space is available,
    /// after which nothing more is written.
    /// </summary>
    /// <param name="slot">The slot in which the block will be stored.</param>
    /// <param name="block">The 4 KiB buffer to fill.</param>
    /// <param name="wanted">The number of upcoming blocks including this one, if known.</param>
    public bool TryNext(out uint slot, out Span<byte> block, int wanted = int.MaxValue)
    {
        slot = 0;
        block = default;
        if (_filled == _runLength)
        {
            if (!TryFlush())
                return false;
            _runLength = _filled = _flushed = 0;
            if (!slots.TryTake(null, SlotUse.Checkpoint, Math.Clamp(wanted, 1, maxBlocks), out _runStart, out _runLength))
                return false;
            int blocks = Math.Min(maxBlocks, (int)BitOperations.RoundUpToPowerOf2((uint)_runLength));
            if (_buffer.Length < _runLength * PageStore.PageSize)
                _buffer = GC.AllocateUninitializedArray<byte>(blocks * PageStore.PageSize);
        }

        slot = _runStart + (uint)_filled;
        block = _buffer.AsSpan(_filled * PageStore.PageSize, PageStore.PageSize);
        _filled++;
        BlocksPut++;
        return true;
    }

    /// <summary>Undoes the last <see cref="TryNext"/>, so that its slot is used for the next block.</summary>
    public void DiscardLast()
    {
        Invariant.That(_filled > _flushed, "a block is discarded before it is written");
        _filled--;
        BlocksPut--;
    }

    /// <summary>Writes all buffered blocks to the file. Returns false if the disk is full.</summary>
    public bool TryFlush()
    {
        if (_filled == _flushed)
            return true;
        int start = _flushed * PageStore.PageSize;
        if (!slots.TryWrite(_runStart + (uint)_flushed, _buffer.AsSpan(start, (_filled * PageStore.PageSize) - start)))
            return false;
        _flushed = _filled;
        return true;
    }
}
