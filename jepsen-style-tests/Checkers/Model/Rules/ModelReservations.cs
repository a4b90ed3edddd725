using RaftQueue.Jobs;
using static RaftQueue.Checkers.Model.ModelLimits;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Permit reservations, which keep a job that needs permits from several limits from being starved by later jobs. A permit is
/// reserved only while a worker is polling the job's queue and each of the job's limits is able to free a permit.
/// </summary>
internal sealed class ModelReservations(JobModel model)
{
    private const long ClaimMs = 6_000;
    private const int MaxLinesExamined = 32;

    /// <summary>The duration of a commit, as reported by the last tick.</summary>
    public int CommitMs { get; set; }

    private ModelLimits Limits => model.Limits;

    /// <summary>
    /// Called when a worker polls the queue. Selects the queue's first job that needs permits from several limits (the nominee)
    /// and registers it with each of those limits (a claim), unless an earlier job is registered with one of them. Permits are
    /// reserved for the nominee only after a younger job has started ahead of it.
    /// </summary>
    public void Nominate(ModelQueue queue)
    {
        bool hasLimits = queue.Settings.DefaultLimits.Count > 0;
        if (!hasLimits && !queue.Limited.Any(place => model.JobAt(place.Sequence).Limits.Count > 1))
            return;
        IEnumerable<ModelJob> heads = queue
            .Limited.DistinctBy(place => place.Line)
            .OrderBy(place => (place.Priority, place.IsNew, place.Turn))
            .Select(place => model.JobAt(place.Sequence));
        ModelJob? limited = heads
            .Where(job => hasLimits || job.Limits.Count > 1)
            .Take(MaxLinesExamined)
            .FirstOrDefault(Limits.MayClaim);
        ModelJob? nominee = new[] { limited, queue.FirstReady }.OfType<ModelJob>().Where(Limits.MayClaim).MinBy(RankOf);
        if (Limits.Outranks(nominee, queue.Nominee) && Limits.HavePermits(nominee!))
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
        bool IsSimpler(ModelJob job) => Precedes(job, nominee) && Limits.PermitsOf(job).All(nominee.AllLimits.Contains);
        bool yields = queue.IsNomineeOvertaken
            ? ahead.Any(job => Limits.Outranks(job, nominee) && (IsSimpler(job) || Limits.HavePermits(job)))
            : ahead.Any(IsSimpler) || Limits.PermitsOf(nominee).Any(name => Limits.IsOthersTurn(name, queue.Name));
        if (yields)
            return;
        ModelJob[] rivals =
        [
            .. Limits
                .PermitsOf(nominee)
                .Select(name => Limits.ClaimOn(name)?.Job)
                .OfType<ModelJob>()
                .Where(job => job != nominee),
        ];
        if (rivals.Any(rival => Precedes(rival, nominee)))
            return;
        foreach (ModelJob rival in rivals)
            Limits.DropClaims(rival);
        Limits.Claim(nominee, model.Now + ClaimMs + (3L * CommitMs));
    }

    /// <summary>
    /// Called after a job has taken its permits. If it took the last permit of a limit that an earlier job has claimed, permits
    /// are reserved for the earlier job, provided that later jobs exhausted all those it lacks. Earlier, more limits sufficed.
    /// </summary>
    public void RecordOvertaking(ModelJob job)
    {
        foreach (string name in job.AllLimits)
        {
            if (Limits.ClaimOn(name) is not { ReservesSlot: false } claim || Limits.HasPermit(name))
                continue;
            ModelQueue queue = claim.Job.Queue;
            queue.LostLimits.Remove(name);
            if (!Precedes(claim.Job, job))
                continue;
            if (model.Gates.ReservesAgainstAllRivals)
                queue.LostLimits.Add(name);
            bool waitsForEarlierJobs = claim
                .Job.AllLimits.Except(queue.LostLimits)
                .Any(other => !Limits.HasPermit(other, claim.Job));
            bool anyRivalCounts = model.Gates.ReservesAgainstAllRivals && (queue.IsNomineeOvertaken || !waitsForEarlierJobs);
            bool needsFewer =
                !model.Gates.TreatsAllRivalsAlike && Limits.PermitsOf(job).Length < Limits.PermitsOf(claim.Job).Length;
            queue.IsOvertakenByFewerLimits |= needsFewer;
            if (!anyRivalCounts && !needsFewer)
                continue;
            model.Coverage.Add("jobs for which permits were reserved");
            queue.IsNomineeOvertaken = true;
            Limits.Claim(claim.Job, claim.UntilMs);
        }
    }

    public void Withdraw(ModelQueue queue)
    {
        if (queue.Nominee is { } nominee)
            Limits.DropClaims(nominee);
        (queue.Nominee, queue.IsNomineeOvertaken, queue.IsOvertakenByFewerLimits) = (null, false, false);
        queue.LostLimits.Clear();
    }

    /// <summary>
    /// Called when the queue's settings change. Updates the queue's leased jobs so that each counts against the concurrency of
    /// every limit that now applies to it. Rate limits are not charged, because the jobs have already started.
    /// </summary>
    public void ChangeLimits(ModelQueue queue, IReadOnlyList<string> before)
    {
        if (before.SequenceEqual(queue.Settings.DefaultLimits))
            return;
        Withdraw(queue);
        foreach (ModelJob job in model.Jobs.Where(job => job.Queue == queue && job.State == JobState.Leased && !job.IsRemoved))
        {
            model.Coverage.Add("leases whose queue's limits changed");
            Limits.Release([.. job.Limits.Union(before)]);
            Limits.Take(job.AllLimits, starts: false);
        }
    }
}
