using RaftQueue.Pages;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// Scrubs the pages of the newest checkpoints in the background, so that data lost by the disk is detected while peers still have
/// a copy. It reads a few pages per second, shard by shard, and starts at most one pass per hour. All other jobs of the loop take
/// priority.
/// </summary>
/// <param name="onCorruption">Called with the pages of a shard that were found to be corrupt.</param>
internal sealed class ScrubPagesJob(
    CheckpointLoop loop,
    CheckpointFiles files,
    NodeShared node,
    Action<ShardId, PageName[]> onCorruption
) : ICheckpointJob
{
    public const int PagesPerSlice = 64;

    private const long StartMicroseconds = 10_000_000; // leave the disk to startup reads first
    private const long PaceMicroseconds = 1_000_000;
    private const long PassMicroseconds = 3_600_000_000;
    private const int PauseFactor = 50; // between batches, pause for this multiple of the time that the read took

    private readonly PageName[] _names = new PageName[PagesPerSlice];
    private readonly bool[] _found = new bool[PagesPerSlice];
    private byte[] _contents = [];
    private long _passBegan;
    private ushort _shard;
    private uint _next;

    public long RunSlice(long nowMicroseconds)
    {
        if (_contents.Length == 0)
        {
            _contents = new byte[PagesPerSlice * PageStore.PageSize];
            _passBegan = nowMicroseconds + StartMicroseconds;
            loop.PostLater(this, _passBegan);
            return ILoopBody.Never;
        }

        bool isPassComplete = !CheckNextBatch() && ++_shard >= node.Options.Shards;
        long now = node.Clock.MonotonicMicroseconds;
        long at = now + Math.Max(PaceMicroseconds, PauseFactor * (now - nowMicroseconds));
        if (isPassComplete)
        {
            _shard = 0;
            at = _passBegan = Math.Max(at, _passBegan + PassMicroseconds);
        }

        loop.PostLater(this, at);
        return ILoopBody.Never;
    }

    /// <summary>Verifies the next batch of pages. Returns false at the end of a shard's checkpoint.</summary>
    private bool CheckNextBatch()
    {
        var shard = new ShardId(_shard);
        using CheckpointReader? reader = files.OpenOwnReader(shard);
        int count = reader?.ListNext(ref _next, _names) ?? 0;
        if (count > 0)
            reader!.Read(_names.AsSpan(0, count), _found, _contents);
        if (reader?.TakeCorruptPages() is { Length: > 0 } corrupt)
        {
            node.Log.Error($"shard {shard}: background scrub found a corrupt checkpoint: {reader.Corruption}");
            onCorruption(shard, corrupt);
        }

        if (count == PagesPerSlice)
            return true;
        _next = 0;
        return false;
    }
}
