namespace RaftQueue.Pages.Tests;

/// <summary>
/// Tests the pool of page buffers. It allocates memory in OS huge pages and must release only whole huge pages, because releasing
/// part of one splits it and makes access to the rest permanently slower.
/// </summary>
public sealed class BufferPoolTests : IDisposable
{
    private const int Chunk = 512;
    private readonly BufferPool _pool = new();

    public void Dispose() => _pool.Dispose();

    [Fact]
    public void AChunkIsPreparedOnlyForALargePoolWithinItsBudgetAndIsUsedOnce()
    {
        var requests = new List<long>();
        _pool.PrepareChunksAhead(maxFrames: 6 * Chunk, () => requests.Add(_pool.ReservedBytes / LargePages.Size));
        for (int chunk = 0; chunk < 8; chunk++)
        {
            for (int frame = 0; frame < Chunk; frame++)
                _pool.Take();
            _pool.PrepareChunk();
        }

        Assert.Equal([4, 5], requests);
        Assert.Distinct(_pool.Chunks[..8]);
    }

    [Fact]
    public void OnlyCompleteChunksAreReleased()
    {
        for (uint frame = 0; frame < 4 * Chunk; frame++)
            Assert.Equal(frame, _pool.Take());
        for (uint frame = 0; frame < 100; frame++)
            _pool.Return(frame);
        _pool.LowerLimit((2 * Chunk) + 1);
        for (uint frame = 3 * Chunk; frame < (4 * Chunk) - 1; frame++)
            _pool.Return(frame);
        Assert.Equal((4 * Chunk, (3 * Chunk) + 1 - 100), (_pool.Filled, _pool.Taken));
        _pool.Return((4 * Chunk) - 1);
        Assert.Equal((3 * Chunk, (3 * Chunk) - 100), (_pool.Filled, _pool.Taken));

        // The pool first reuses free frames whose memory it still holds. It takes frames whose memory was returned to the OS only
        // when no other frame is free.
        for (int i = 0; i < 100; i++)
            Assert.InRange(_pool.Take(), 0u, 99u);
        Assert.Equal(3 * Chunk, _pool.Filled);
        Assert.InRange(_pool.Take(), 3u * Chunk, (4u * Chunk) - 1);
        Assert.Equal((4 * Chunk, (3 * Chunk) + 1), (_pool.Filled, _pool.Taken));
    }

    [Fact]
    public void FramesReturnedInAChainAreReleasedToo()
    {
        for (int i = 0; i < 3 * Chunk; i++)
            _pool.Take();
        _pool.LowerLimit(Chunk);
        var chain = new FrameChain();
        for (uint frame = 0; frame < 2 * Chunk; frame++)
            chain.Add(frame);
        _pool.Return(chain);
        Assert.Equal(3 * Chunk, _pool.Filled);
        _pool.SetAsideFree();
        Assert.Equal((2 * Chunk, Chunk), (_pool.Filled, _pool.Taken));
        Assert.InRange(_pool.Take(), 0u, Chunk - 1u);
    }
}
