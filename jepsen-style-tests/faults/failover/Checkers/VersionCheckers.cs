namespace RaftQueue.Failover;

/// <summary>The checkers of jobs that replace each other. <see cref="Promise"/> describes their results.</summary>
/// <remarks>Runs are ordered by their fences, because a worker that was frozen may start an old lease late.</remarks>
internal static class VersionCheckers
{
    /// <summary>Earlier versions may be skipped or repeated, but none runs after a later one.</summary>
    public static IEnumerable<string?> TheLastVersionRunsLast(Observations seen)
    {
        foreach (ConfirmedJob[] versions in Documents(seen))
        {
            List<(int Position, HandlerRun Run)> runs = RunsOf(seen, versions);
            for (int next = 1; next < runs.Count; next++)
            {
                if (runs[next].Position < runs[next - 1].Position)
                    yield return $"{runs[next].Run.Name} ran after the later version {runs[next - 1].Run.Name}.";
            }

            // A job that has not succeeded breaks the promise that work finishes instead.
            if (seen.AckedRunOf(versions[^1].Id) is { } acked)
                yield return acked.Name == versions[^1].Script.Name
                    ? null
                    : $"{versions[^1].Script.Name} was confirmed last, but its job succeeded with {acked.Name}.";
        }
    }

    /// <summary>
    /// A handler may outlive its lease. Unless it was acknowledged, a run therefore counts only until the earliest time at which
    /// its lease can expire, which is one lease duration after the enqueue.
    /// </summary>
    public static IEnumerable<string?> VersionsRunOneAtATime(Observations seen) =>
        from versions in Documents(seen)
        let runs = RunsOf(seen, versions)
        from earlier in runs
        let leasedUntilMs = earlier.Run == seen.AckedRunOf(earlier.Run.Id)
            ? long.MaxValue
            : versions[earlier.Position].SentAtMs + Queues.LeaseMs - DeliveryCheckers.MaxClockErrorMs
        from later in runs
        where later.Position > earlier.Position && later.Run.Started.AtMs < leasedUntilMs
        select later.Run.Started.Line < earlier.Run.Ended?.Line
            ? $"{later.Run.Name} started before {earlier.Run.Name} had finished."
            : null;

    private static IEnumerable<ConfirmedJob[]> Documents(Observations seen) =>
        seen.Callers.Jobs.Where(job => job.Replaces is not null).GroupBy(job => job.Replaces, (_, jobs) => jobs.ToArray());

    /// <summary>Returns the runs of a document in the order of their leases, each with the position of its version.</summary>
    private static List<(int Position, HandlerRun Run)> RunsOf(Observations seen, ConfirmedJob[] versions) =>
        [
            .. from version in versions.Index()
            from run in seen.RunsOf(version.Item.Id)
            where run.Name == version.Item.Script.Name
            orderby run.Fence
            select (version.Index, run),
        ];
}
