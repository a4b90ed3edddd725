using RaftQueue.Jobs.Structures;

namespace RaftQueue.Jobs;

internal sealed partial class LimitUses
{
    /// <summary>Offers the reserved permits again, because an upgrade has changed which jobs may use them.</summary>
    public void RecheckReserved(long now)
    {
        for (TreeEntry last = default; _index.TryNext(last, out TreeEntry next); last = next)
        {
            if (next.Minor == 0 && _slab.Read<LimitUse>(next.Value).Claim.ReservesSlot)
                ScheduleCheck(next.Major, next.Value, now);
        }
    }

    /// <summary>
    /// Forgets all permits that were lent, borrowed or requested. It must run in every shard while no message is pending. The
    /// messages about permits carry increments, so the counts of two shards never agree again after one of them was lost.
    /// </summary>
    public void CancelLoans(long now)
    {
        for (TreeEntry last = default; _index.TryNext(last, out TreeEntry next); last = next)
        {
            if (next.Minor >= PermitLoans.FirstShard)
                _index.Remove(next);
            if (next.Minor != 0)
                continue;
            LimitUse use = _slab.Read<LimitUse>(next.Value);
            // A permit whose use was never reported may have started a job, so it counts against the rate.
            if (use.Unreported > 0 && state.Limits.For(NameOf(use)) is { Rate: not null } allowed)
                AddStarts(ref use, allowed, use.Unreported, now);
            (use.Lent, use.Unreported, use.Borrowed, use.Spare, use.Started, use.Requested) = (0, 0, 0, 0, 0, 0);
            use.AwaitsResponse = false;
            _slab.Write(next.Value, use);
            ScheduleCheck(next.Major, next.Value, now);
        }
    }
}
