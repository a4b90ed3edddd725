using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Named limits. A job starts only when each of its limits has a free permit. Jobs that a limit holds back stay ready and keep
/// their relative order, and they do not block jobs whose limits have capacity.
/// </summary>
public sealed partial class JobModel
{
    /// <summary>
    /// Maps a set of limit names to the real store's id for the list of ready jobs that wait under those limits. The id affects
    /// only the order in which a purge proceeds.
    /// </summary>
    public Func<IReadOnlyList<string>, long> WaitListNumber { get; set; } = static _ => 1;

    /// <summary>Raised when a worker extends a lease that has already expired, which makes the lease active again.</summary>
    public event Action<ModelJob>? Resumed;

    public ModelLimits Limits { get; } = new();

    /// <summary>The rules of the current entry's cluster version.</summary>
    public VersionGates Gates
    {
        get => Limits.Gates;
        set => Limits.Gates = value;
    }

    private ModelReservations Reservations => field ??= new(this);

    /// <summary>Sets or removes a named limit.</summary>
    /// <param name="limit">The new setting, or null to remove the limit.</param>
    /// <param name="key">The idempotency key.</param>
    /// <param name="claim">If given, the change is passed on to all other shards.</param>
    public string PutLimit(
        string name,
        Limit? limit,
        (Int128 Key, Int128 Body)? key = null,
        NameClaim claim = default,
        WriteCondition condition = default
    )
    {
        Last = new ModelEffect();
        if (TryRespondFromKey(key, out string known, finishes: true))
            return known;
        if (Gates.HasLimitConditions && !condition.HoldsFor(Limits.Get(name) is { } stored ? WriteCondition.TagOf(stored) : null))
            return Head(ResultCode.VersionMismatch);
        bool isNew = Limits.Get(name) is null;
        if (isNew && limit is null)
            return Head(ResultCode.LimitNotFound);
        if (isNew && Limits.Count >= JobLimits.MaxLimitSettings)
            return Head(ResultCode.LimitsFull);
        Limits.Set(name, limit);
        PassOnLimit(claim);
        return Accept(key, limit is null ? "" : Rows([ResultText.Limit(isNew, name, limit, Limits.Running(name))]));
    }

    /// <summary>
    /// Formats the queue as a read returns it. Ready jobs that wait for a concurrency or rate limit count toward
    /// <c>oldestReadyAgeMs</c>, and <c>heldBy</c> lists up to ten of the limits that they wait for.
    /// </summary>
    public string TextOf(ModelQueue queue)
    {
        ArgumentNullException.ThrowIfNull(queue);
        IEnumerable<ModelJob> firsts = queue
            .Limited.GroupBy(place => (place.Priority, place.IsNew))
            .Select(places => _jobs[places.MinBy(place => place.Turn).Sequence])
            .Concat(queue.Ready.Where(line => line.Count > 0).Select(line => line.First!.Value))
            .Concat(queue.Subqueues.Values.SelectMany(subqueue => subqueue).Where(job => job.WasInBacklog));
        IEnumerable<(string Limit, long Jobs)> ofJobs = queue
            .Limited.Select(place => _jobs[place.Sequence])
            .Concat(queue.Backlogs)
            .SelectMany(job => job.Limits)
            .CountBy(name => name)
            .OrderBy(limit => (-limit.Value, GroupNumber(limit.Key)))
            .Select(limit => (limit.Key, (long)limit.Value));
        IEnumerable<(string Limit, long Jobs)> heldBy = queue
            .Settings.DefaultLimits.Select(name => (Limit: name, Jobs: queue.Counts[(int)JobState.Ready]))
            .UnionBy(ofJobs, held => held.Limit)
            .Where(held => held.Jobs > 0 && !Limits.HasPermit(held.Limit, queue: queue.Name));
        return queue.Text(firsts.Min(job => (long?)Math.Min(job.RunAt, Now)), heldBy.Take(10))
            + ViewText.GroupBlocked(Groups.BlockedSince(queue))
            + ViewText.Attention(queue.HeldGroups, queue.Unread.Count);
    }

    internal void EnterLimited(ModelJob job, long turn)
    {
        job.LimitedEntry = (WaitListNumber(job.Limits), -job.Priority, !job.WasRequeued, turn, job.Sequence);
        job.Queue.Limited.Add(job.LimitedEntry.Value);
        Coverage.Add(Limits.HavePermits(job) ? "jobs whose limits had free permits" : "jobs that a limit held back");
    }

    private void LeaveLimited(ModelJob job)
    {
        if (job.Queue.Nominee == job)
            Reservations.Withdraw(job.Queue);
        if (job.LimitedEntry is { } place)
            job.Queue.Limited.Remove(place);
        job.LimitedEntry = null;
    }

    /// <summary>
    /// Returns, in delivery order, the ready jobs that have named limits and could get a permit from each of them now.
    /// </summary>
    private IEnumerable<ModelJob> FreeOfLimits(ModelQueue queue) =>
        queue
            .Limited.OrderBy(place => (place.Priority, place.IsNew, place.Turn))
            .Select(place => _jobs[place.Sequence])
            .Where(job => Limits.HavePermits(job));

    /// <summary>Returns the next job to deliver, or null if there is none.</summary>
    private ModelJob? NextReady(ModelQueue queue)
    {
        ModelJob? free = FreeOfLimits(queue).FirstOrDefault();
        ModelJob? other = queue.FirstReady is { } first && Limits.HavePermits(first) ? first : null;
        ModelJob? next = free is not null && (other is null || ModelSubqueues.GoesFirst(free, other)) ? free : other;
        return
            queue is { IsNomineeOvertaken: true, Nominee: { } nominee }
            && Limits.HavePermits(nominee)
            && !Limits.Outranks(next, nominee)
            ? nominee
            : next;
    }
}
