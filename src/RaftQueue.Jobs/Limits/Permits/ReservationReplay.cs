namespace RaftQueue.Jobs;

/// <summary>
/// The rules for permit reservations of cluster versions 2 and 3, and the state that they leave. A cluster rises above those
/// versions by itself, but their logs must replay to the same bytes, so nothing here may change. No other file of the store reads
/// their gates.
/// </summary>
internal static class ReservationReplay
{
    /// <summary>The <see cref="LimitWaitLists.LostLimits"/> after a job with fewer limits overtook in version 3.</summary>
    private const int AllLimits = int.MaxValue;

    /// <summary>In version 2, a reservation holds against every priority, and its job is leased first.</summary>
    public static bool IgnoresPriority(ShardState state) => !state.Gates.PriorityPrecedesReservations;

    /// <summary>In version 2, pattern limits do not sort first in the order of <see cref="BorrowedClaims"/>.</summary>
    public static bool IgnoresPatterns(ShardState state) => !state.Gates.ReservesAgainstAllRivals;

    /// <summary>Offers the reserved permits to urgent jobs if this entry has raised the cluster from version 2.</summary>
    public static void BeginEntry(ShardState state, VersionGates previousGates, long now)
    {
        if (state.Gates.PriorityPrecedesReservations && !previousGates.PriorityPrecedesReservations)
            state.LimitUses.RecheckReserved(now);
    }

    /// <summary>
    /// Decides whether a job that has exhausted one of a nominee's limits overtakes it, or returns null if
    /// <see cref="Overtaking"/> decides. In both versions, one later job with fewer limits suffices. In version 2, no other job
    /// counts.
    /// </summary>
    public static bool? RecordLastPermit(ShardState state, in JobRecord job, in JobRecord nominee, bool isLater)
    {
        if (!state.Gates.TreatsAllRivalsAlike && isLater && CountPermits(state, job) < CountPermits(state, nominee))
        {
            LimitWaitLists lists = state.Queues.At(nominee.Queue).Limited;
            (lists.IsOvertaken, lists.LostLimits) = (true, state.Gates.ReservesAgainstAllRivals ? AllLimits : 0);
            return true;
        }

        return state.Gates.ReservesAgainstAllRivals ? null : false;
    }

    /// <summary>
    /// In version 2, a nominee is overtaken as soon as one permit goes to another shard. Returns false if
    /// <see cref="Overtaking"/> decides.
    /// </summary>
    public static bool TryRecordPermitLeft(ShardState state, LimitWaitLists lists)
    {
        if (state.Gates.ReservesAgainstAllRivals)
            return false;
        lists.IsOvertaken = true;
        return true;
    }

    /// <summary>Returns whether the nominee was overtaken in version 2, which recorded no lost limits.</summary>
    public static bool WasOvertakenInVersion2(LimitWaitLists lists) => lists is { IsOvertaken: true, LostLimits: 0 };

    /// <summary>Returns whether these rules have overtaken the nominee. It stays overtaken after an upgrade.</summary>
    public static bool WasOvertaken(LimitWaitLists lists) => lists is { IsOvertaken: true, LostLimits: 0 or AllLimits };

    private static int CountPermits(ShardState state, in JobRecord job)
    {
        int count = 0;
        for (var names = new LimitNames(state.AllLimitsOf(job)); names.MoveNext(); )
        {
            if (state.Limits.For(names.Current) is not null)
                count++;
        }

        return count;
    }
}
