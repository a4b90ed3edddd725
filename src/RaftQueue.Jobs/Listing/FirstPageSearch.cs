using System.Runtime.InteropServices;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Finds the oldest or newest matches of a filter without text. It reads the blocks of <see cref="SlotAges"/> in the order of
/// their bounds, until no remaining block can have a job that belongs on the page. It also reports some jobs beyond the page.
/// </summary>
public sealed class FirstPageSearch(int size, bool newestFirst)
{
    private const int MaxBlocksPerStep = 64;

    /// <summary>The ranks of the best matches so far, with the worst of them first.</summary>
    private readonly PriorityQueue<Int128, Int128> _page = new();
    private PriorityQueue<int, (Int128 Rank, int Block)>? _blocks;

    /// <summary>Whether the matches beyond the page may have gaps.</summary>
    public bool HasUnreadBlocks => _blocks is { Count: > 0 };

    internal bool HasBegun => _blocks is not null;

    /// <summary>Writes a <see cref="ListedJob"/> for each match in the next blocks, and returns whether it is done.</summary>
    internal bool Step(ShardState state, JobFinder finder, scoped in JobFilter filter, PooledBuffer into)
    {
        SlotAges ages = state.Ages;

        // Blocks with unknown bounds are read in the order of their slots, which lets the finder read ahead.
        _blocks ??= new(Enumerable.Range(0, ages.Count).Select(block => (block, (BestRankOf(ages[block]), block))));
        long coldReads = state.Pages.Counters.ColdReads;
        for (int i = 0; i < MaxBlocksPerStep && !finder.IsSlow(coldReads); i++)
        {
            if (!_blocks.TryPeek(out int block, out (Int128 Rank, int) next) || (_page.Count == size && _page.Peek() < next.Rank))
                return true;
            _blocks.Dequeue();
            int begin = into.Length;
            ages[block] = finder.FindInBlock(filter, block, into);
            foreach (ListedJob job in MemoryMarshal.Cast<byte, ListedJob>(into.WrittenSpan[begin..]))
                Add(newestFirst ? -job.SortKey : job.SortKey);
        }

        return false;
    }

    private Int128 BestRankOf(AgeRange range) => newestFirst ? -range.Newest : range.Oldest;

    private void Add(Int128 rank)
    {
        if (_page.Count < size)
            _page.Enqueue(rank, -rank);
        else
            _page.EnqueueDequeue(rank, -rank);
    }
}
