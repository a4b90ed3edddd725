using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Permit reservations, which keep a job that needs permits from several limits from being starved by younger jobs that need
/// fewer. A permit is reserved only while a worker is polling the job's queue and each of the job's limits is able to free a
/// permit.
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
        if (nominee != queue.Nominee)
            Withdraw(queue);
        queue.Nominee = nominee;
        IEnumerable<ModelJob?> ahead = heads.Take(MaxLinesExamined).TakeWhile(job => job != nominee).Append(queue.FirstReady);
        bool Outranks(ModelJob job) => Precedes(job, nominee) && PermitsOf(job).All(nominee.AllLimits.Contains);
        bool awaitsTurn = nominee is not null && PermitsOf(nominee).Any(name => Limits.IsOthersTurn(name, queue.Name));
        if (nominee is null || (!queue.IsNomineeOvertaken && (awaitsTurn || ahead.OfType<ModelJob>().Any(Outranks))))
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
    /// Called after a job has taken its permits. If it took a limit's last permit while an earlier job that needs more permits is
    /// registered as waiting for that limit, permits are reserved for the earlier job from now on, so that it is not starved.
    /// </summary>
    private void RecordOvertaking(ModelJob job)
    {
        foreach (string name in job.AllLimits)
        {
            if (Limits.ClaimOn(name) is not { ReservesSlot: false } claim || Limits.HasPermit(name))
                continue;
            if (!Precedes(claim.Job, job) || PermitsOf(job).Length >= PermitsOf(claim.Job).Length)
                continue;
            Coverage.Add("jobs for which permits were reserved");
            claim.Job.Queue.IsNomineeOvertaken = true;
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
        foreach (string name in needed)
        {
            bool isSlow = job.Queue.IsNomineeOvertaken && SpanMsOf(name) > Limits.For(name)!.Rate?.Permits * MaxRateWaitMs;
            bool reservesStart =
                (isSlow || (reserves && needed.All(other => Limits.HasPermit(other, job, starts: false))))
                && needed.All(other => SpanMsOf(other) <= SpanMsOf(name) || Limits.HasPermit(other, job));
            Limits.Claims[name] = new ModelClaim(job, untilMs, reserves || reservesStart, reservesStart);
        }
    }

    private void Withdraw(ModelQueue queue)
    {
        if (queue.Nominee is { } nominee)
            DropClaims(nominee);
        (queue.Nominee, queue.IsNomineeOvertaken) = (null, false);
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

    private bool MayClaim(ModelJob job) =>
        PermitsOf(job) is { Length: > 1 } needed && needed.All(name => Limits.For(name)!.Concurrency != 0);

    private string[] PermitsOf(ModelJob job) => [.. job.AllLimits.Where(name => Limits.For(name) is not null)];

    private long SpanMsOf(string name) => Limits.For(name)!.Rate?.PerMs ?? 0;

    private static (int Priority, ulong Sequence) RankOf(ModelJob job) => (-job.Priority, job.Sequence);

    private static bool Precedes(ModelJob job, ModelJob other) => RankOf(job).CompareTo(RankOf(other)) < 0;
}
