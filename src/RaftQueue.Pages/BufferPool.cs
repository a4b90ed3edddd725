using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftQueue.Primitives;

namespace RaftQueue.Pages;

/// <summary>
/// A pool of page-sized frames of native memory. Memory is allocated in 2 MiB chunks, whose addresses stay valid until the pool
/// is disposed.
/// </summary>
/// <remarks>
/// Only the apply loop takes and returns frames. Another thread may read a frame through a <see cref="Chunks"/> array obtained
/// while the frame was in use, because growth replaces that array and never changes or frees what an older one points to.
/// </remarks>
internal sealed unsafe class BufferPool : IDisposable
{
    private const int FramesPerChunkShift = 9;
    private const uint FrameInChunkMask = (1 << FramesPerChunkShift) - 1;
    private const int FramesPerChunk = 1 << FramesPerChunkShift;
    private const int SmallChunks = 4; // these do not use huge pages, so that a small state uses little memory

    private nint[] _chunks = [];
    private int _chunkCount;
    private readonly FrameChain _free = new();
    private readonly FrameChain _beyond = new(); // free frames above the limit, reused only if no other frame is free
    private ushort[] _beyondIn = [];             // how many of those frames each chunk has
    private uint _kept = uint.MaxValue;
    private uint _empty;         // frames above the limit whose memory was returned to the OS
    private bool _mayHideBeyond; // whether _free may contain frames above the limit
    private uint _unused;

    ~BufferPool() => Release();

    /// <summary>The addresses of all chunks; see the remarks of the class.</summary>
    public nint[] Chunks => _chunks;

    /// <summary>Every frame handed out so far has a lower number than this.</summary>
    public uint Used => _unused;

    /// <summary>The number of frames in use.</summary>
    public long Taken => _unused - _free.Count - _beyond.Count;

    /// <summary>The number of frames backed by physical memory, whether in use or not.</summary>
    public long Filled => _unused - _empty;

    /// <summary>Whether the next <see cref="Take"/> needs a new chunk.</summary>
    public bool IsExhausted => _free.Count == 0 && _beyond.Count == 0 && _unused == (uint)_chunkCount << FramesPerChunkShift;

    /// <summary>The number of bytes allocated from the OS.</summary>
    public long ReservedBytes => (long)_chunkCount * FramesPerChunk * PageStore.PageSize;

    /// <summary>Returns the address of a frame.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Pointer(uint frame) => Pointer(_chunks, frame);

    /// <inheritdoc cref="Pointer(uint)"/>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static byte* Pointer(nint[] chunks, uint frame) =>
        (byte*)chunks[frame >> FramesPerChunkShift] + ((nuint)(frame & FrameInChunkMask) * PageStore.PageSize);

    /// <summary>Takes a frame, whose content is undefined.</summary>
    public uint Take()
    {
        while (_free.Count > 0)
        {
            uint frame = _free.Take();
            if (!IsBeyond(frame)) return frame;
            SetAside(frame);
        }

        if (_beyond.Count > 0) return TakeBeyond();
        if (IsExhausted) Grow();
        return _unused++;
    }

    /// <summary>
    /// Lowers the pool's limit to <paramref name="frames"/>, rounded up to whole chunks. A chunk above the limit is returned to
    /// the OS once all its frames are free; returning only part of it would break up its huge page. Takes time proportional to
    /// the number of free frames.
    /// </summary>
    public void Keep(uint frames)
    {
        uint kept = (frames + FrameInChunkMask) & ~FrameInChunkMask;
        if (kept >= _kept) return;
        _kept = kept;
        _mayHideBeyond = true;
        SetAsideFree();
    }

    /// <summary>Returns whether the frame is above the pool's limit, so that its page should be evicted.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool IsBeyond(uint frame) => frame >= _kept;

    /// <summary>
    /// Sets aside the free frames above the limit that were freed before the limit was lowered, or were returned in a chain.
    /// </summary>
    public void SetAsideFree()
    {
        if (!_mayHideBeyond || _kept >= _unused) return;
        _mayHideBeyond = false;
        var rest = new FrameChain();
        while (_free.Count > 0)
        {
            uint frame = _free.Take();
            if (IsBeyond(frame)) SetAside(frame);
            else rest.Add(frame);
        }

        _free.TakeAll(rest);
    }

    /// <summary>Returns a frame to the pool. It must not be accessed afterwards.</summary>
    public void Return(uint frame)
    {
        Invariant.That(frame < _unused, "a returned frame was taken from this pool");
        if (IsBeyond(frame)) SetAside(frame);
        else _free.Add(frame);
    }

    /// <summary>Returns all frames of the chain in constant time.</summary>
    public void Return(FrameChain frames)
    {
        _free.TakeAll(frames);
        _mayHideBeyond = true;
    }

    public void Dispose()
    {
        Release();
        GC.SuppressFinalize(this);
    }

    private void SetAside(uint frame)
    {
        _beyond.Add(frame);
        uint chunk = frame >> FramesPerChunkShift;
        if (chunk >= (uint)_beyondIn.Length) Array.Resize(ref _beyondIn, _chunks.Length);
        if (++_beyondIn[chunk] < FramesIn(chunk)) return;
        LargePages.GiveBack((void*)_chunks[chunk]);
        _empty += FramesIn(chunk);
    }

    private uint TakeBeyond()
    {
        uint frame = _beyond.Take();
        uint chunk = frame >> FramesPerChunkShift;
        if (_beyondIn[chunk]-- == FramesIn(chunk)) _empty -= FramesIn(chunk);
        return frame;
    }

    /// <summary>
    /// Returns how many frames of a chunk have ever been used. The rest of the last chunk is used only when no frame is free.
    /// </summary>
    private uint FramesIn(uint chunk) => Math.Min(FramesPerChunk, _unused - (chunk << FramesPerChunkShift));

    private void Grow()
    {
        if (_chunkCount == _chunks.Length)
        {
            nint[] larger = new nint[Math.Max(16, _chunks.Length * 2)];
            _chunks.AsSpan(0, _chunkCount).CopyTo(larger);
            _chunks = larger;
        }

        void* chunk = NativeMemory.AlignedAlloc(LargePages.Size, LargePages.Size);
        if (_chunkCount >= SmallChunks) LargePages.Ask(chunk);
        _chunks[_chunkCount++] = (nint)chunk;
    }

    private void Release()
    {
        for (int i = 0; i < _chunkCount; i++) NativeMemory.AlignedFree((void*)_chunks[i]);
        _chunks = [];
        _chunkCount = 0;
        _unused = 0;
    }
}
