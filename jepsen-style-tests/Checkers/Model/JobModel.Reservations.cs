using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Permit reservations, which keep a job that needs permits from several limits from being starved by later jobs. A permit is
/// reserved only while a worker is polling the job's queue and each of the job's limits is able to free a permit.
/// </summary>
public sealed partial class JobModel
{
    private const long ClaimMs = 6_000;

    private int _commitMs; // as reported by the last tick
    private const long MaxRateWaitMs = 5_000;
    private const int MaxLinesExamined = 32;

    /// <summary>
    /// Called when a worker polls the queue. Selects the queue's first job that needs permits from several limits (the nominee)
    /// and registers it with each of those limits (a claim), unless an earlier job is registered with one of them. Permits are
    /// reserved for the nominee only after a younger job has started ahead of it.
    /// </summary>
    private void Nominate(ModelQueue queue)
    {
        bool hasLimits = queue.Settings.DefaultLimits.Count > 0;
        if (!hasLimits && !queue.Limited.Any(place => _jobs[place.Sequence].Limits.Count > 1))
            return;
        IEnumerable<ModelJob> heads = queue
            .Limited.DistinctBy(place => place.Line)
            .OrderBy(place => (place.Priority, place.IsNew, place.Turn))
            .Select(place => _jobs[place.Sequence]);
        ModelJob? limited = heads.Where(job => hasLimits || job.Limits.Count > 1).Take(MaxLinesExamined).FirstOrDefault(MayClaim);
        ModelJob? nominee = new[] { limited, queue.FirstReady }.OfType<ModelJob>().Where(MayClaim).MinBy(RankOf);
        if (Outranks(nominee, queue.Nominee) && Limits.HavePermits(nominee!))
            return;
        if (nominee != queue.Nominee)
            Withdraw(queue);
        queue.Nominee = nominee;
        if (nominee is null)
            return;
        IEnumerable<ModelJob> ahead = heads
            .Take(MaxLinesExamined)
            .TakeWhile(job => job != nominee)
            .Append(queue.FirstReady)
            .OfType<ModelJob>();
        bool IsSimpler(ModelJob job) => Precedes(job, nominee) && PermitsOf(job).All(nominee.AllLimits.Contains);
        bool yields = queue.IsNomineeOvertaken
            ? ahead.Any(job => Outranks(job, nominee) && (IsSimpler(job) || Limits.HavePermits(job)))
            : ahead.Any(IsSimpler) || PermitsOf(nominee).Any(name => Limits.IsOthersTurn(name, queue.Name));
        if (yields)
            return;
        ModelJob[] rivals =
        [
            .. PermitsOf(nominee).Select(name => Limits.ClaimOn(name)?.Job).OfType<ModelJob>().Where(job => job != nominee),
        ];
        if (rivals.Any(rival => Precedes(rival, nominee)))
            return;
        foreach (ModelJob rival in rivals)
            DropClaims(rival);
        Claim(nominee, Now + ClaimMs + (3L * _commitMs));
    }

    /// <summary>
    /// Called after a job has taken its permits. If it took the last permit of a limit that an earlier job has claimed, permits
    /// are reserved for the earlier job, provided that it needs more limits, or that later jobs exhausted all those it lacks.
    /// </summary>
    private void RecordOvertaking(ModelJob job)
    {
        foreach (string name in job.AllLimits)
        {
            if (Limits.ClaimOn(name) is not { ReservesSlot: false } claim || Limits.HasPermit(name))
                continue;
            ModelQueue queue = claim.Job.Queue;
            queue.LostLimits.Remove(name);
            if (!Precedes(claim.Job, job))
                continue;
            if (Gates.ReservesAgainstAllRivals)
                queue.LostLimits.Add(name);
            bool waitsForEarlierJobs = claim
                .Job.AllLimits.Except(queue.LostLimits)
                .Any(other => !Limits.HasPermit(other, claim.Job));
            bool anyRivalCounts = Gates.ReservesAgainstAllRivals && (queue.IsNomineeOvertaken || !waitsForEarlierJobs);
            bool needsFewer = PermitsOf(job).Length < PermitsOf(claim.Job).Length;
            queue.IsOvertakenByFewerLimits |= needsFewer;
            if (!anyRivalCounts && !needsFewer)
                continue;
            Coverage.Add("jobs for which permits were reserved");
            queue.IsNomineeOvertaken = true;
            Claim(claim.Job, claim.UntilMs);
        }
    }

    /// <summary>
    /// Registers the job with each of its limits until the given time, so that permits can be reserved for it and younger jobs
    /// cannot starve it. Permits are reserved in order: a rate limit's permit is reserved only once the job could get permits
    /// from all its rate limits with a longer period and, unless the rate is slow, from all its concurrency limits.
    /// </summary>
    private void Claim(ModelJob job, long untilMs)
    {
        string[] needed = PermitsOf(job);
        bool reserves = job.Queue.IsNomineeOvertaken && !needed.Any(name => Limits.IsRateExhaustedFor(name, MaxRateWaitMs));
        string[] patterns = [.. needed.Where(name => Limits.PatternFor(name) is not null)];
        bool reservesShared =
            job.Queue.IsOvertakenByFewerLimits || patterns.All(name => Limits.HasPermit(name, job, starts: false));
        foreach (string name in needed)
        {
            bool isSlow = job.Queue.IsNomineeOvertaken && SpanMsOf(name) > Limits.For(name)!.Rate?.Permits * MaxRateWaitMs;
            bool reservesStart =
                (isSlow || (reserves && needed.All(other => Limits.HasPermit(other, job, starts: false))))
                && needed.All(other => SpanMsOf(other) <= SpanMsOf(name) || Limits.HasPermit(other, job));
            bool reservesSlot = reserves && (reservesShared || isSlow || patterns.Contains(name));
            Limits.Claims[name] = new ModelClaim(job, untilMs, reservesSlot || reservesStart, reservesStart);
        }
    }

    private void Withdraw(ModelQueue queue)
    {
        if (queue.Nominee is { } nominee)
            DropClaims(nominee);
        (queue.Nominee, queue.IsNomineeOvertaken, queue.IsOvertakenByFewerLimits) = (null, false, false);
        queue.LostLimits.Clear();
    }

    private void DropClaims(ModelJob job)
    {
        foreach (string name in Limits.Claims.Keys.Where(name => Limits.Claims[name].Job == job).ToList())
            Limits.Claims.Remove(name);
    }

    /// <summary>
    /// Called when the queue's settings change. Updates the queue's leased jobs so that each counts against the concurrency of
    /// every limit that now applies to it. Rate limits are not charged, because the jobs have already started.
    /// </summary>
    private void ChangeLimits(ModelQueue queue, IReadOnlyList<string> before)
    {
        if (before.SequenceEqual(queue.Settings.DefaultLimits))
            return;
        Withdraw(queue);
        foreach (ModelJob job in _jobs.Values.Where(job => job.Queue == queue && job.State == JobState.Leased && !job.IsRemoved))
        {
            Coverage.Add("leases whose queue's limits changed");
            Limits.Release([.. job.Limits.Union(before)]);
            Limits.Take(job.AllLimits, starts: false);
        }
    }

    private bool Outranks(ModelJob? job, ModelJob? other) =>
        Gates.PriorityPrecedesReservations && job?.Priority > other?.Priority;

    private bool MayClaim(ModelJob job) =>
        PermitsOf(job) is { Length: > 1 } needed && needed.All(name => Limits.For(name)!.Concurrency != 0);

    private string[] PermitsOf(ModelJob job) => [.. job.AllLimits.Where(name => Limits.For(name) is not null)];

    private long SpanMsOf(string name) => Limits.For(name)!.Rate?.PerMs ?? 0;

    private static (int Priority, ulong Sequence) RankOf(ModelJob job) => (-job.Priority, job.Sequence);

    private static bool Precedes(ModelJob job, ModelJob other) => RankOf(job).CompareTo(RankOf(other)) < 0;
}
