using System.Text;
using RaftQueue.Jobs.Structures;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// A breadth-first search for the jobs that are connected to one job through parents and dependencies. It advances in short
/// steps, each of which reads one shard (<see cref="JobStore.Advance"/>). The search does not continue past a job whose queue is
/// not allowed. From a removed job, it continues only to the successors. Not thread-safe: one step must end before the next
/// begins.
/// </summary>
public sealed class FlowWalk
{
    /// <summary>The maximum number of jobs in a flow's description.</summary>
    public const int MaxJobs = 1_000;

    /// <summary>The number of links after which the search stops. It bounds the work for densely connected jobs.</summary>
    internal const int MaxLinks = 50_000;

    /// <summary>The number of lookups after which a step ends. The dependencies of one job are always read in one step.</summary>
    internal const int LookupsPerStep = 128;

    private readonly Queue<Lookup>[] _pending; // indexed by shard
    private readonly byte[] _allowedQueues;
    private readonly HashSet<JobId> _seen = [];
    private readonly Dictionary<JobId, FlowJob> _found = [];
    private int _links;
    private int _removed;
    private int _shard;

    /// <param name="allowedQueues">The <see cref="QueuePatterns"/> of the jobs that may be shown.</param>
    public FlowWalk(JobId start, int shards, byte[] allowedQueues)
    {
        _pending = [.. Enumerable.Range(0, shards).Select(static _ => new Queue<Lookup>())];
        _allowedQueues = allowedQueues;
        _shard = start.Shard.Value % shards;
        Discover(start);
    }

    /// <summary>Whether the search stopped at one of its limits.</summary>
    public bool IsTruncated { get; private set; }

    /// <summary>Whether the search has skipped a job because its queue is not allowed.</summary>
    public bool HasHiddenJobs { get; private set; }

    /// <summary>Returns the jobs in the order of their ids. Links to jobs that are not in the list are omitted.</summary>
    public List<FlowJob> ToList() =>
        [
            .. _found
                .Values.OrderBy(static job => job.Id.Sequence)
                .ThenBy(static job => job.Id.Shard.Value)
                .Select(job =>
                    job with
                    {
                        Parent = job.Parent is { } parent && _found.ContainsKey(parent) ? parent : null,
                        DependsOn = [.. job.DependsOn.Where(_found.ContainsKey)],
                        Copy = job.Copy is { } copy && _found.ContainsKey(copy) ? copy : null,
                    }
                ),
        ];

    /// <summary>Selects the shard for the next step, in rotation. Returns false if the search is complete.</summary>
    public bool TryNextShard(out ShardId shard)
    {
        for (int i = 0; i < _pending.Length && !IsTruncated; i++)
        {
            shard = new ShardId((ushort)_shard);
            _shard = (_shard + 1) % _pending.Length;
            if (_pending[shard.Value].Count > 0)
                return true;
        }

        shard = default;
        return false;
    }

    internal void Advance(ShardState state)
    {
        Queue<Lookup> pending = _pending[state.Shard.Value];
        for (int lookups = 0; lookups < LookupsPerStep && pending.Count > 0 && !IsTruncated; )
        {
            Lookup next = pending.Dequeue();
            int links = next.SuccessorsAfter is { } position ? FindSuccessors(state, position) : Visit(state, next.Job);
            lookups += 1 + links;
            _links += links;
            IsTruncated |= _links > MaxLinks;
        }
    }

    /// <summary>Adds a job to the flow, and returns the number of its dependencies.</summary>
    private int Visit(ShardState state, in JobId id)
    {
        if (!state.TryFind(id, out JobRecord job))
        {
            // A removed job still connects its successors, but cannot start a flow. The limit bounds the pending lookups.
            if (_found.Count > 0 && _removed++ < MaxJobs)
                DiscoverSuccessors(id);
            return 0;
        }

        byte[] queue = state.Queues.At(job.Queue).Name;
        if (!QueuePatterns.Match(_allowedQueues, queue))
        {
            HasHiddenJobs = true;
            return 0;
        }

        if (_found.Count == MaxJobs)
        {
            IsTruncated = true;
            return 0;
        }

        RareFields rare = state.Jobs.Rare(job);
        if (rare.Parent is { } parent)
            Discover(parent);
        var stored = new StoredDependencies(rare.DependsOn);
        var dependsOn = new JobId[stored.Count];
        for (int i = 0; i < dependsOn.Length; i++)
        {
            dependsOn[i] = state.Dependencies[stored[i]].Job;
            Discover(dependsOn[i]);
        }

        DiscoverSuccessors(id);
        ReadOnlySpan<byte> type = JobContent.FindText(rare.Content, ContentField.Type);
        _found[id] = new FlowJob(
            id,
            Encoding.UTF8.GetString(queue),
            type.IsEmpty ? null : Encoding.UTF8.GetString(type),
            job.State,
            job.State is JobState.Dead or JobState.Cancelled ? job.Reason : JobReason.None,
            rare.Parent,
            dependsOn,
            rare.MovedTo.IsNone ? null : rare.MovedTo.Id,
            job.State == JobState.Scheduled && state.Mailboxes.Find(job)?.Awaited is not null
        );
        return dependsOn.Length;
    }

    /// <summary>Reads the next successors of a job in this shard, and returns their number.</summary>
    private int FindSuccessors(ShardState state, TreeEntry position)
    {
        int count = 0;
        for (; count < LookupsPerStep && state.Successors.TryNext(ref position, out JobId successor); count++)
            Discover(successor);
        if (count == LookupsPerStep)
            _pending[state.Shard.Value].Enqueue(new Lookup(default, position));
        return count;
    }

    private void DiscoverSuccessors(in JobId id)
    {
        foreach (Queue<Lookup> shard in _pending)
            shard.Enqueue(new Lookup(default, Successors.Before(id)));
    }

    private void Discover(in JobId id)
    {
        if (id.Shard.Value < _pending.Length && _seen.Add(id))
            _pending[id.Shard.Value].Enqueue(new Lookup(id, SuccessorsAfter: null));
    }

    /// <summary>A job to visit, or a position in <see cref="Successors"/> from which to continue.</summary>
    private readonly record struct Lookup(JobId Job, TreeEntry? SuccessorsAfter);
}
