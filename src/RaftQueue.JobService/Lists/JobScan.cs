using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>One pass through the shards that collects the first jobs after a cursor that match a filter.</summary>
/// <param name="limit">The size of the page that is being read.</param>
internal sealed class JobScan(Node node, SearchCriteria criteria, IReadOnlyList<ShardId> shards, JobListCursor cursor, int limit)
{
    /// <summary>
    /// The maximum number of results of one scan. If more jobs match, the scan is repeated when the reader reaches the end.
    /// </summary>
    public const int MaxResults = 65_536;

    private const int HeaderBytes = 2 * sizeof(long); // the next slot and the number of slots

    private readonly List<JobPosition> _found = [];
    private readonly TreeWalk? _tree = criteria.Tree is { } root ? new TreeWalk(root, node.Shards.Count) : null;
    private JobPosition _after = cursor.NewestFirst ? default : cursor.Job;
    private JobPosition _before = cursor.NewestFirst ? cursor.Job : JobPosition.End;
    private bool _isTruncated;
    private bool _hasGaps;
    private int _shard;
    private ShardSearch? _search;

    public bool IsDone => _tree is null ? _shard == shards.Count : _tree.NextShard is null;

    /// <summary>The fraction of the scan that is done. All shards have the same weight.</summary>
    public double Progress => (_shard + ((_search?.PercentDone ?? 0) / 100.0)) / shards.Count;

    public int Count => _found.Count;

    /// <summary>Examines the next jobs. Returns false if this node can no longer serve reads.</summary>
    public async ValueTask<bool> TryStepAsync(CancellationToken cancellationToken)
    {
        ShardId shard = _tree?.NextShard ?? shards[_shard];
        (ListedJob after, ListedJob before) = (_after.In(shard), _before.In(shard));
        _search ??= new ShardSearch(cursor.NewestFirst ? limit : null)
        {
            // Later pages come from one complete scan and its cached results.
            FirstPage = cursor.Job == (cursor.NewestFirst ? JobPosition.End : default) ? new(limit, cursor.NewestFirst) : null,
        };
        ReadOutcome read = await node.ReadAsync(
                shard,
                ReadConsistency.Stale,
                new Step(criteria, after, before, From: 0, _tree) { Search = _tree is null ? _search : null },
                static (store, step, into) => step.Run(store, into),
                cancellationToken
            )
            .ConfigureAwait(false);
        if (!read.Decided)
            return false;
        foreach (ListedJob job in Step.JobsOf(read))
            _found.Add(new JobPosition(shard, job));
        if (_found.Count >= 2 * MaxResults)
            SortAndTruncate();
        _isTruncated |= _search.IsPartial;
        _hasGaps |= _search is { IsDone: true, FirstPage.HasUnreadBlocks: true };
        if (_search.IsDone)
            (_shard, _search) = (_shard + 1, null);
        return true;
    }

    public FoundJobs Result()
    {
        SortAndTruncate();
        if (_hasGaps)
            CollectionsMarshal.SetCount(_found, limit);
        return new FoundJobs(_found.ToArray(), IsComplete: !_isTruncated);
    }

    private void SortAndTruncate()
    {
        _found.Sort(
            cursor.NewestFirst ? static (one, other) => other.CompareTo(one) : static (one, other) => one.CompareTo(other)
        );
        // A job that has changed during a search may have been found twice.
        int distinct = 0;
        for (int i = 0; i < _found.Count; i++)
        {
            if (distinct == 0 || _found[distinct - 1] != _found[i])
                _found[distinct++] = _found[i];
        }

        CollectionsMarshal.SetCount(_found, distinct);
        if (_found.Count <= MaxResults)
            return;
        _found.RemoveRange(MaxResults, _found.Count - MaxResults);
        _isTruncated = true;
        if (cursor.NewestFirst)
            _after = _found[^1];
        else
            _before = _found[^1];
    }

    internal sealed record Step(SearchCriteria Filter, ListedJob After, ListedJob Before, long From, TreeWalk? Tree = null)
    {
        /// <summary>If set, this search takes the step, and keeps its own position.</summary>
        public ShardSearch? Search { get; init; }

        public static ReadOnlySpan<ListedJob> JobsOf(ReadOutcome read) =>
            MemoryMarshal.Cast<byte, ListedJob>(read.Result.Span[HeaderBytes..]);

        public bool Run(JobStore store, PooledBuffer into)
        {
            into.Write(stackalloc byte[HeaderBytes]);
            long next = 0;
            if (Tree is not null)
                store.FindInTree(Tree, Filter.Decode(), After, Before, into);
            else if (Search is not null)
                store.Lists.Search(Search, Filter.Decode(), After, Before, into);
            else
                next = store.FindJobs(Filter.Decode(), After, Before, From, into);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(0, sizeof(long)), next);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(sizeof(long), sizeof(long)), store.JobSlots);
            return true;
        }
    }
}
