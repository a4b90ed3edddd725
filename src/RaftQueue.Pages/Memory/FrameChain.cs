using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A stack of frames stored in linked blocks, so that another chain can be appended in constant time. Not thread-safe.
/// </summary>
internal sealed class FrameChain
{
    private const int BlockFrames = 1000;

    private Block? _first; // the block in which frames are added and taken
    private Block? _last;
    private Block? _spare; // avoids allocations when adds and takes alternate at a block boundary

    public int Count { get; private set; }

    public void Add(uint frame)
    {
        if (_first is null || _first.Count == BlockFrames)
        {
            Block block = _spare ?? new Block();
            _spare = null;
            block.Next = _first;
            _first = block;
            _last ??= block;
        }

        _first.Frames[_first.Count++] = frame;
        Count++;
    }

    /// <summary>Takes a frame. The chain must not be empty.</summary>
    public uint Take()
    {
        Invariant.That(Count > 0, "the chain is not empty when a frame is taken");
        while (_first!.Count == 0)
        {
            Block empty = _first;
            _first = empty.Next;
            empty.Next = null;
            _spare = empty;
        }

        Count--;
        return _first.Frames[--_first.Count];
    }

    /// <summary>Moves all frames of <paramref name="other"/> to the end of this chain.</summary>
    public void TakeAll(FrameChain other)
    {
        if (other._first is null)
            return;
        if (_last is null)
            _first = other._first;
        else
            _last.Next = other._first;
        _last = other._last;
        Count += other.Count;
        (other._first, other._last, other.Count) = (null, null, 0);
    }

    private sealed class Block
    {
        public readonly uint[] Frames = new uint[BlockFrames];
        public int Count;
        public Block? Next;
    }
}
