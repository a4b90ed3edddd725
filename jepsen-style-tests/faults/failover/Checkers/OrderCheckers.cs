namespace RaftQueue.Failover;

/// <summary>The checkers of groups and limits. <see cref="Promise"/> describes their results.</summary>
internal static class OrderCheckers
{
    public static IEnumerable<string?> GroupsKeepTheirOrder(Observations seen) =>
        seen
            .Callers.Jobs.Where(job => job.Group is not null)
            .GroupBy(job => (job.Queue, job.Group), job => job.Id)
            .SelectMany(group => CheckOrder(seen, [.. group], Queues.HasOrderedBatches(group.Key.Queue)));

    public static IEnumerable<string?> FollowUpsKeepTheOrder(Observations seen) =>
        seen
            .Callers.Jobs.Select(job => job.Script.Then)
            .Where(followUp => followUp?.Group is not null)
            .GroupBy(followUp => followUp!.Group, followUp => followUp!.Payload.Name)
            .SelectMany(group => CheckOrder(seen, [.. group.SelectMany(seen.IdsOf)], isBatched: false));

    /// <summary>
    /// A handler may outlive its lease, and thereby its permit. A run therefore counts only until the earliest time at which its
    /// lease can expire, which is one lease duration after the enqueue.
    /// </summary>
    public static IEnumerable<string?> LimitsHold(Observations seen)
    {
        (HandlerRun Run, long LeasedUntilMs)[] runs =
        [
            .. from job in seen.Callers.Jobs
            where Queues.IsLimited(job.Queue)
            from run in seen.RunsOf(job.Id)
            where run.Ended is not null
            select (run, job.SentAtMs + Queues.LeaseMs - DeliveryCheckers.MaxClockErrorMs),
        ];
        return from start in runs.Select(limited => limited.Run.Started)
            let running = runs.Where(other =>
                    other.Run.Started.Line <= start.Line && other.Run.Ended!.Line > start.Line && other.LeasedUntilMs > start.AtMs
                )
                .Select(other => other.Run.Name)
                .ToList()
            where running.Count >= Queues.MailConcurrency
            select running.Count > Queues.MailConcurrency
                ? $"{string.Join(", ", running)} ran at the same time, under a limit of {Queues.MailConcurrency}."
                : null;
    }

    /// <summary>
    /// A crash may repeat the end of an ordered batch, as in A B C B C, and a frozen worker may continue with an old fence. But
    /// once a job has been acknowledged, no earlier job is leased again, so a customer never keeps an old value.
    /// </summary>
    private static IEnumerable<string?> CheckOrder(Observations seen, string[] ids, bool isBatched)
    {
        foreach ((string earlier, string later) in ids.Zip(ids.Skip(1)))
        {
            if (seen.RunsOf(later).FirstOrDefault() is not { } first)
                continue;
            HandlerRun? acked = seen.AckedRunOf(later);
            if (!seen.RunsOf(earlier).Any(run => run.Ended?.Line < first.Started.Line))
                yield return $"{first.Name} started before {seen.NameOf(earlier)} had finished.";
            else if (!isBatched && seen.RunsOf(earlier).Any(run => run.Fence > first.Fence))
                yield return $"{seen.NameOf(earlier)} ran again after {first.Name} had started.";
            else if (seen.RunsOf(earlier).Any(run => run.Fence > acked?.Fence))
                yield return $"{seen.NameOf(earlier)} ran again after {first.Name} had succeeded.";
            else if (seen.AckedRunOf(earlier)?.Ended?.Line > acked?.Started.Line)
                yield return $"The successful runs of {seen.NameOf(earlier)} and {first.Name} overlapped.";
            else
                yield return null;
        }
    }
}
