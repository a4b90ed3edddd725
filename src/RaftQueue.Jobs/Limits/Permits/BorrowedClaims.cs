using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

/// <summary>Extends <see cref="PermitReservations"/> to jobs whose limits are shared with other shards.</summary>
/// <remarks>
/// To prevent deadlock, a job acquires cluster-wide limits in one global order: a permit that is reserved for the job
/// still goes to another shard while the job lacks a permit of an earlier limit.
/// </remarks>
internal sealed class BorrowedClaims(ShardState state, LimitUses uses)
{
    /// <summary>Returns whether the claiming job needs several cluster-wide limits, of which this one sorts first.</summary>
    public bool IsFirstOfSeveral(in PermitClaim claim, ReadOnlySpan<byte> name)
    {
        bool hasLater = false;
        for (var names = new LimitNames(state.AllLimitsOf(state.Jobs.Load(claim.Slot))); names.MoveNext(); )
        {
            if (state.Limits.For(names.Current) is not { IsClusterWide: true })
                continue;
            int order = Compare(names.Current, name);
            if (order < 0)
                return false;
            hasLater |= order > 0;
        }

        return hasLater;
    }

    /// <summary>
    /// Returns whether the claiming job lacks a permit that another shard could be withholding, of a limit that sorts before
    /// <paramref name="name"/>. A permit is not lacking while its home shard is about to respond: a job would otherwise lose its
    /// reserved permit whenever it fetches another.
    /// </summary>
    public bool LacksEarlierPermit(in PermitClaim claim, ReadOnlySpan<byte> name, long now)
    {
        for (var names = new LimitNames(state.AllLimitsOf(state.Jobs.Load(claim.Slot))); names.MoveNext(); )
        {
            if (Compare(names.Current, name) >= 0 || uses.FreePermits(names.Current, now, new(claim.Sequence)) > 0)
                continue;
            if (uses.Loans.AwaitsResponse(state.NumberOf(names.Current), now))
                continue;
            if (uses.Loans.HasRemoteHome(names.Current) || uses.Read(names.Current, now).Unreported > 0)
                return true;
        }

        return false;
    }

    /// <summary>Called when a home shard has no permit, so that the job's reserved permits can go to other shards.</summary>
    public void NoteDenied(in PermitClaim claim, long now)
    {
        if (claim.UntilMs <= now || !claim.ReservesSlot)
            return;
        for (var names = new LimitNames(state.AllLimitsOf(state.Jobs.Load(claim.Slot))); names.MoveNext(); )
        {
            long limit = state.NumberOf(names.Current);
            if (uses.TryFind(limit, out long slot))
                uses.ScheduleCheck(limit, slot, now);
        }
    }

    /// <summary>
    /// Called when the last free permit of a claimed limit goes to another shard. If the claiming job could not use the permit
    /// because it is first in line for another exhausted limit, the other shard counts as a later job.
    /// </summary>
    public void NotePermitLeft(in PermitClaim claim, ReadOnlySpan<byte> name, long now)
    {
        if (claim.UntilMs <= now)
            return;
        JobRecord job = state.Jobs.Load(claim.Slot);
        QueueState queue = state.Queues.At(job.Queue);
        // A job that has already lost another limit is waiting for this one too, whichever limit holds its wait list.
        if (queue.Limited.LostLimits == 0 && !IsFirstAtOtherLimit(queue, claim.Slot, name, now))
            return;
        if (ReservationReplay.TryRecordPermitLeft(state, queue.Limited))
            return;
        Overtaking.RecordLastPermit(state, job, name, byLaterJob: true);
        Overtaking.Update(state, job);
    }

    private bool IsFirstAtOtherLimit(QueueState queue, long slot, ReadOnlySpan<byte> name, long now)
    {
        JobRecord job = state.Jobs.Load(slot);
        for (var names = new LimitNames(state.AllLimitsOf(job)); names.MoveNext(); )
        {
            // The job first waits for its turn at a slower rate. Reserving that permit now would take other shards' turns.
            if (SlowSpanMs(names.Current) > SlowSpanMs(name))
                continue;
            long limit = state.NumberOf(names.Current);
            bool isFirst =
                queue.Limited.QueueHeldBy == limit
                || (queue.Limited.TryFirstHeld(limit, out TreeEntry first) && first.Value == slot);
            if (isFirst && !names.Current.SequenceEqual(name) && !uses.Loans.AwaitsResponse(limit, now))
                return true;
        }

        return false;
    }

    /// <summary>Orders slow rates first, by descending interval, then pattern limits, and otherwise by name.</summary>
    private int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right) =>
        RankOf(right).CompareTo(RankOf(left)) is not 0 and int order ? order : left.SequenceCompareTo(right);

    private (long, bool) RankOf(ReadOnlySpan<byte> name) =>
        (SlowSpanMs(name), !ReservationReplay.IgnoresPatterns(state) && state.Limits.PatternFor(name) is not null);

    private long SlowSpanMs(ReadOnlySpan<byte> name) =>
        state.Limits.For(name) is { } limit && PermitReservations.HasSlowRate(limit) ? limit.Rate!.PerMs : 0;
}
