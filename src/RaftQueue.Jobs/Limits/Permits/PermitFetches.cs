using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>
/// Fetches permits from other shards for the next job of a lease request. The request waits for the response instead of taking a
/// later job, because its worker might not ask again before the permits must be returned.
/// </summary>
internal sealed class PermitFetches(ShardState state, LimitedJobs limited) : JobStorePart(state)
{
    private readonly LimitUses _uses = state.LimitUses;
    private readonly PermitLoans _loans = state.LimitUses.Loans;

    /// <summary>
    /// Returns whether the limit has no permit for a job of the queue, and no lease request should wait for one. While a response
    /// is overdue, the queue waits for no others, so that an unavailable shard delays it once instead of once per limit.
    /// </summary>
    public bool IsExhausted(QueueState queue, ReadOnlySpan<byte> name, PermitRequester requester = default) =>
        _uses.FreePermits(name, _state.Now, requester, queue.Name) <= 0
        && (
            _loans.MaxToBorrow(name, _state.Now, requester, queue.Name) <= 0
            || _loans.IsOverdue(queue.Limited.AwaitedLimit, _state.Now)
        );

    /// <summary>Returns the first of the limits that is exhausted, or an empty span.</summary>
    public ReadOnlySpan<byte> FirstExhausted(QueueState queue, ReadOnlySpan<byte> limits, PermitRequester requester = default)
    {
        for (var names = new LimitNames(limits); names.MoveNext(); )
        {
            if (IsExhausted(queue, names.Current, requester))
                return names.Current;
        }

        return default;
    }

    /// <summary>Returns whether a job, none of whose limits is exhausted, still needs a permit from another shard.</summary>
    public bool LacksPermits(QueueState queue, in JobRecord job) =>
        _state.Settings.Shards > 1 && (job.IsLimited || queue.HasLimits) && !limited.HasCapacity(job);

    /// <summary>Requests the permits that a job lacks, and returns the number of a limit whose response to wait for.</summary>
    /// <param name="wantedJobs">How many jobs the lease request accepts.</param>
    public long Fetch(QueueState queue, long slot, in JobRecord job, int wantedJobs)
    {
        byte[] awaited = [];
        bool needsMore = false;
        for (var names = new LimitNames(_state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (_uses.FreePermits(names.Current, _entry.Now, PermitRequester.Of(job), queue.Name) > 0)
                continue;
            awaited = names.Current.ToArray();
            needsMore = _loans.Fetch(awaited, wantedJobs, UsablePermits(queue, job, awaited), _entry.Now);
        }

        FetchAhead(queue, wantedJobs);
        // Every usable permit now has a request that waits for it, so other requests may take later jobs.
        if (!needsMore)
            limited.Hold(queue, slot, job, awaited);
        if (!_loans.AwaitsResponse(queue.Limited.AwaitedLimit, _entry.Now))
            queue.Limited.AwaitedLimit = _state.NumberOf(awaited);
        return _state.NumberOf(awaited);
    }

    /// <summary>
    /// Requests permits for the following wait lists, so that a batch takes one round trip and not one per job.
    /// </summary>
    private void FetchAhead(QueueState queue, int wantedJobs)
    {
        foreach (TreeEntry head in queue.Limited.OpenHeads().Take(wantedJobs))
        {
            JobRecord job = _jobs.Load(head.Value);
            for (var names = new LimitNames(_jobs.LimitsOf(job).ToArray()); names.MoveNext(); )
            {
                long permits = Math.Min(wantedJobs, UsablePermits(queue, job, names.Current));
                if (permits > 0 && _uses.FreePermits(names.Current, _entry.Now, PermitRequester.Of(job), queue.Name) <= 0)
                    _loans.Fetch(names.Current, permits, permits, _entry.Now);
            }
        }
    }

    private long UsablePermits(QueueState queue, in JobRecord job, ReadOnlySpan<byte> name) =>
        Math.Min(
            _loans.MaxToBorrow(name, _entry.Now, PermitRequester.Of(job), queue.Name),
            LimitNames.Contains(queue.Settings.Defaults.Limits, name)
                ? queue.Count(JobState.Ready)
                : queue.Limited.Counts.Ready(_state.NumberOf(name))
        );
}
