namespace RaftQueue.Jobs;

/// <summary>
/// Decides when a nominee of <see cref="PermitReservations"/> is overtaken: once later jobs have taken the last permit of
/// every limit that it lacks. While it still waits for an earlier job, which may run for hours, a reservation would only leave
/// its other limits idle.
/// </summary>
internal static class Overtaking
{
    /// <summary>
    /// Records which job took the last permit of one of the nominee's limits. <see cref="Update"/> must follow.
    /// </summary>
    public static void RecordLastPermit(ShardState state, in JobRecord nominee, ReadOnlySpan<byte> name, bool byLaterJob)
    {
        LimitWaitLists lists = state.Queues.At(nominee.Queue).Limited;
        if (ReservationReplay.WasOvertakenInVersion2(lists))
            return;
        int bit = 1;
        for (var names = new LimitNames(state.AllLimitsOf(nominee)); names.MoveNext() && !names.Current.SequenceEqual(name); )
            bit <<= 1;
        lists.LostLimits = byLaterJob || lists.IsOvertaken ? lists.LostLimits | bit : lists.LostLimits & ~bit;
    }

    /// <summary>Sets and returns whether the nominee is overtaken.</summary>
    public static bool Update(ShardState state, in JobRecord nominee)
    {
        LimitWaitLists lists = state.Queues.At(nominee.Queue).Limited;
        int lost = lists.LostLimits;
        if (lost == 0)
            return lists.IsOvertaken;
        for (var names = new LimitNames(state.AllLimitsOf(nominee)); names.MoveNext(); lost >>= 1)
        {
            // An overtaken job stays so, unless another shard only now reports that an earlier job holds its permit.
            bool matters = !lists.IsOvertaken || state.LimitUses.Loans.HasRemoteHome(names.Current);
            if ((lost & 1) == 0 && matters && Lacks(state, nominee, names.Current))
                return lists.IsOvertaken = false;
        }

        return lists.IsOvertaken = true;
    }

    /// <summary>
    /// Returns whether the nominee must get the permits of its pattern limits, such as <c>customer:*</c>, before it reserves any
    /// other. The later job that holds one may also run for hours, and must not stop the other customers.
    /// </summary>
    public static bool AwaitsPatternLimit(ShardState state, JobRecord nominee, List<byte[]> needed) =>
        state.Queues.At(nominee.Queue).Limited is { IsOvertaken: true } lists
        && !ReservationReplay.WasOvertaken(lists)
        && needed.Exists(name =>
            state.Limits.PatternFor(name) is not null
            && state.LimitUses.FreeSlots(name, state.Now, PermitRequester.Of(nominee)) <= 0
            && Lacks(state, nominee, name)
        );

    /// <summary>Returns whether the limit is known to have no permit for the job, whichever queue's turn it is.</summary>
    public static bool Lacks(ShardState state, in JobRecord job, ReadOnlySpan<byte> name) =>
        state.LimitUses.FreePermits(name, state.Now, PermitRequester.Of(job)) <= 0
        && state.LimitUses.Loans.MaxToBorrow(name, state.Now, PermitRequester.Of(job), queue: null) <= 0;
}
