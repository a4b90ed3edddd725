using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>One pass through the shards that collects the first jobs after a cursor that match a filter.</summary>
internal sealed class JobScan(Node node, SearchCriteria criteria, IReadOnlyList<ShardId> shards, JobListCursor cursor)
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
    private int _shard;
    private long _from;
    private long _slots;

    public bool IsDone => _tree is null ? _shard == shards.Count : _tree.NextShard is null;

    /// <summary>The fraction of the scan that is done. All shards have the same weight.</summary>
    public double Progress => (_shard + (_from > 0 ? Math.Min(1, (double)_from / _slots) : 0)) / shards.Count;

    public int Count => _found.Count;

    /// <summary>Examines the next jobs. Returns false if this node can no longer serve reads.</summary>
    public async ValueTask<bool> TryStepAsync(CancellationToken cancellationToken)
    {
        ShardId shard = _tree?.NextShard ?? shards[_shard];
        ReadOutcome read = await node.ReadAsync(
                shard,
                ReadConsistency.Stale,
                new Step(criteria, _after.In(shard), _before.In(shard), _from, _tree),
                static (store, step, into) => step.Run(store, into),
                cancellationToken
            )
            .ConfigureAwait(false);
        if (!read.Decided)
            return false;
        _from = BinaryPrimitives.ReadInt64LittleEndian(read.Result.Span);
        _slots = BinaryPrimitives.ReadInt64LittleEndian(read.Result.Span[sizeof(long)..]);
        foreach (ListedJob job in Step.JobsOf(read))
            _found.Add(new JobPosition(shard, job));
        if (_found.Count >= 2 * MaxResults)
            SortAndTruncate();
        if (_from == 0 && _tree is null)
            _shard++;
        return true;
    }

    public FoundJobs Result()
    {
        SortAndTruncate();
        return new FoundJobs(_found.ToArray(), IsComplete: !_isTruncated);
    }

    private void SortAndTruncate()
    {
        _found.Sort(
            cursor.NewestFirst ? static (one, other) => other.CompareTo(one) : static (one, other) => one.CompareTo(other)
        );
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
        public static ReadOnlySpan<ListedJob> JobsOf(ReadOutcome read) =>
            MemoryMarshal.Cast<byte, ListedJob>(read.Result.Span[HeaderBytes..]);

        public bool Run(JobStore store, PooledBuffer into)
        {
            into.Write(stackalloc byte[HeaderBytes]);
            if (Tree is not null)
                store.FindInTree(Tree, Filter.Decode(), After, Before, into);
            long next = Tree is not null ? 0 : store.FindJobs(Filter.Decode(), After, Before, From, into);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(0, sizeof(long)), next);
            BinaryPrimitives.WriteInt64LittleEndian(into.Patch(sizeof(long), sizeof(long)), store.JobSlots);
            return true;
        }
    }
}
