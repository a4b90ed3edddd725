using RaftQueue.Jobs;

namespace RaftQueue.Runtime;

/// <summary>
/// Proposes <see cref="ReserveTurnCommand"/>s. Each lasts a few seconds, so that a turn ends soon after its queue is paused or
/// emptied. A long turn, for workers that ask less often than that, is a series of them.
/// </summary>
internal sealed class ReservedTurns(ShardApply apply)
{
    public const long RenewAfterMs = 500;

    /// <summary>No permit is kept for workers that are absent for longer, such as those of an hourly batch.</summary>
    public const long MaxLongPauseMs = 15 * 60_000;

    /// <summary>A limit has no long turn for this many times the length of its last one, to bound the lost capacity.</summary>
    private const int RestFactor = 4;

    private readonly HashSet<LimitRotation> _long = [];

    public bool HasLongTurns => _long.Count > 0;

    public void Clear() => _long.Clear();

    /// <summary>
    /// Reserves or renews a queue's turn. Returns false if it would be useless, or another queue has waited longer.
    /// </summary>
    public bool TryReserve(LimitRotation rotation, Contender queue, long nowMs)
    {
        if (!apply.Store.Permits.CanUseTurn(queue.Name, rotation.Limit))
            return false;
        long ageMs = nowMs - rotation.ReservedAtMs;
        if (rotation.Holder == queue && ageMs < RenewAfterMs)
            return true;
        if (rotation.Holder is { } holder && holder != queue)
        {
            if (ageMs < Contender.MaxPauseMs && rotation.RankOf(holder.Party) <= rotation.RankOf(queue.Party))
                return false;
            EndLongTurn(rotation, holder);
        }

        (rotation.Holder, rotation.ReservedAtMs) = (queue, nowMs);
        byte[] body = apply.Store.Permits.TurnFor(queue.Name, rotation.Limit, Contender.MaxPauseMs + RenewAfterMs).Encode();
        apply.Leases.PostToLeader(body, static (proposals, command) => proposals.AddOwn(CommandType.ReserveTurn, command));
        return true;
    }

    /// <summary>Keeps a turn until the queue's next request, if its workers have returned after a long pause twice.</summary>
    public void ReserveLongTurn(LimitRotation rotation, Contender queue, long nowMs)
    {
        long pauseMs = Math.Max(queue.LongPausesMs.First, queue.LongPausesMs.Second);
        bool isRunning = _long.Contains(rotation);
        if (queue.LongPausesMs.First == 0 || pauseMs > MaxLongPauseMs || (!isRunning && nowMs < rotation.NextLongTurnAtMs))
            return;
        if (!TryReserve(rotation, queue, nowMs))
            return;
        rotation.LongTurn = (isRunning ? rotation.LongTurn.FromMs : nowMs, nowMs + (2 * pauseMs));
        _long.Add(rotation);
    }

    public void EndLongTurn(LimitRotation rotation, Contender queue)
    {
        if (rotation.Holder == queue)
            _long.Remove(rotation);
    }

    public void RenewLongTurns(long nowMs)
    {
        foreach (LimitRotation rotation in _long)
        {
            rotation.NextLongTurnAtMs = nowMs + (RestFactor * (nowMs - rotation.LongTurn.FromMs));
            if (nowMs >= rotation.LongTurn.UntilMs || !apply.Store.Permits.Needs(rotation.Holder!.Name, rotation.Limit))
                _long.Remove(rotation);
            else if (nowMs - rotation.ReservedAtMs >= Contender.MaxPauseMs / 2)
                TryReserve(rotation, rotation.Holder, nowMs);
        }
    }
}
