using System.Runtime.InteropServices;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>
/// One request's part of a count that examines jobs. Its steps run on the apply loops, one at a time. Not thread-safe.
/// </summary>
internal sealed class CountScan(
    Node node,
    CountCriteria criteria,
    IReadOnlyList<ShardId> shards,
    CountCursor cursor,
    SearchPace pace
)
{
    /// <summary>The steps of a request without text, each of which examines up to about 16,000 jobs.</summary>
    private const int MaxSteps = 32;

    private const int CandidatesPerStep = 100;

    private static readonly ListedJob End = JobPosition.End.Job;

    private readonly bool _hasText = criteria.Decode().HasText;
    private readonly TreeWalk? _tree = criteria.Search.Tree is { } root ? new TreeWalk(root, node.Shards.Count) : null;

    // The jobs of one shard whose text has yet to be searched, oldest first.
    private readonly Queue<ListedJob> _candidates = [];
    private ShardId _shard;
    private CountCursor _at = cursor;
    private long _count;
    private long _slots = 1;

    private bool IsDone => _candidates.Count == 0 && (_tree is null ? _at.Shard >= shards.Count : _tree.NextShard is null);

    /// <summary>
    /// A cursor cannot describe the walk of a tree, nor a search through the indexes that is waiting for its pages.
    /// </summary>
    private bool CanSuspend => _tree is null && _at.From >= 0;

    /// <summary>Returns null if this node can no longer serve reads.</summary>
    public async Task<CountPage?> RunAsync(CancellationToken cancellationToken)
    {
        for (int steps = 0; !IsDone; steps++)
        {
            if (CanSuspend && (_hasText ? pace.IsPageOver : steps >= MaxSteps))
            {
                double progress = (_at.Shard + Math.Min(1, (double)_at.From / _slots)) / shards.Count;
                return new CountPage(_count, _at.CountedAtMs, _at, progress);
            }

            await pace.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (_candidates.Count == 0)
                _shard = _tree?.NextShard ?? shards[_at.Shard];
            ReadOutcome read = await node.ReadAsync(
                    _shard,
                    ReadConsistency.Stale,
                    this,
                    static (store, scan, _) => scan.Step(store),
                    cancellationToken
                )
                .ConfigureAwait(false);
            if (!read.Decided)
                return null;
        }

        return new CountPage(_count, _at.CountedAtMs);
    }

    private bool Step(JobStore store)
    {
        JobFilter filter = criteria.DecodeScanned(_at.CountedAtMs);
        using var scratch = new PooledBuffer();
        _slots = Math.Max(1, store.JobSlots);
        if (_candidates.Count > 0)
            SearchCandidates(store, filter, scratch);
        else
            Find(store, filter, scratch);
        if (_tree is null && _at.From == 0 && _candidates.Count == 0)
            _at = new CountCursor(_at.CountedAtMs, _at.Shard + 1);
        return true;
    }

    private void Find(JobStore store, scoped in JobFilter filter, PooledBuffer scratch)
    {
        bool isFirstStep = _at.From <= 0;
        if (_tree is not null)
            store.FindInTree(_tree, filter, default, End, scratch);
        else
            _at = _at with { From = store.FindJobs(filter, _at.After, End, _at.From, scratch) };
        ReadOnlySpan<ListedJob> found = MemoryMarshal.Cast<byte, ListedJob>(scratch.WrittenSpan);
        // A search that ends in its first step may have used the indexes, and has then not checked the text.
        if (!_hasText || !isFirstStep || _at.From != 0)
        {
            _count += found.Length;
            return;
        }

        foreach (ListedJob job in found.ToArray().OrderBy(static job => (job.CreatedAtMs, job.Sequence)))
            _candidates.Enqueue(job);
    }

    private void SearchCandidates(JobStore store, scoped in JobFilter filter, PooledBuffer scratch)
    {
        long workBefore = store.TextWork;
        for (int i = 0; i < CandidatesPerStep && !store.IsTextStepOver(workBefore) && _candidates.Count > 0; i++)
        {
            ListedJob job = _candidates.Dequeue();
            if (store.TryWriteListed(filter, new JobId(job.Sequence, _shard, job.Slot), default, new MessagePackWriter(scratch)))
                _count++;
            _at = _at with { After = job };
        }
    }
}
