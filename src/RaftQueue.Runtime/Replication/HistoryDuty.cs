using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On a shard's leader, proposes the early removal of succeeded jobs, and as a last resort of old failed ones, while the state or
/// a quota is short of room, one batch at a time. It needs no request, so an idle cluster also makes room. Runs on the replica
/// loop.
/// </summary>
internal sealed class HistoryDuty(ShardReplica replica)
{
    private const long IntervalMicroseconds = 20_000;

    /// <summary>The pause after a plan that found nothing. A plan visits every queue, and a backlog can last for hours.</summary>
    private const long IdleMicroseconds = 200_000;

    private long _notBefore;
    private LogIndex _index;
    private bool _isPlanning;
    private (byte[] Body, Term Term)? _planned;

    public void TermStarted() => _index = LogIndex.Zero;

    public void Run(long nowMicroseconds)
    {
        Term term = replica.Raft.Term;
        if (_planned is { } planned && planned.Term == term)
        {
            _index = replica.Raft.LastIndex.Next;
            replica.Proposals.AddOwn(CommandType.RemoveHistory, planned.Body);
        }

        _planned = null;
        if (_isPlanning || nowMicroseconds < _notBefore || _index > replica.Link.AppliedIndex)
            return;
        _notBefore = nowMicroseconds + IntervalMicroseconds;
        long nowMs = replica.NextStampMs();
        QuotaExcess[] excesses = HistoryPlan.QuotaExcesses(replica.Apply.Store, Stores(), nowMs);
        if (!HistoryPlan.IsNeeded(replica.Apply.Store, excesses) && !FailedJobPlan.IsNeeded(replica.Apply.Store, Stores()))
            return;
        _isPlanning = true;
        Plan(excesses, new(replica.Loop.Shards.Where(shard => excesses.Length > 0 && shard != replica)), [], nowMs, term);
    }

    /// <summary>Collects the candidates on each other shard's apply loop in turn, and then plans on this shard's.</summary>
    private void Plan(
        QuotaExcess[] excesses,
        Queue<ShardReplica> others,
        List<HistoryCandidates> candidates,
        long nowMs,
        Term term
    )
    {
        JobStore[] stores = Stores();
        ShardApply next = (others.TryDequeue(out ShardReplica? other) ? other : replica).Apply;
        next.Post(() =>
        {
            if (other is null)
            {
                var plan = new HistoryPlan(next.Store, excesses, nowMs, candidates);
                bool isExhausted = plan is { Command: null, IsTruncated: false } && FailedJobPlan.IsNeeded(next.Store, stores);
                RemoveHistoryCommand? command = isExhausted ? FailedJobPlan.Choose(next.Store, stores) : plan.Command;
                replica.Loop.Post(at => Planned(command, plan.IsTruncated, term, at));
                return;
            }

            candidates.AddRange(HistoryPlan.Candidates(next.Store, excesses, nowMs));
            Plan(excesses, others, candidates, nowMs, term);
        });
    }

    private JobStore[] Stores() => [.. replica.Loop.Shards.Select(static shard => shard.Apply.Store)];

    private void Planned(RemoveHistoryCommand? command, bool isTruncated, Term term, long nowMicroseconds)
    {
        _isPlanning = false;
        _planned = command is null ? null : (command.Encode(), term);
        long pauseMicroseconds = (_planned, isTruncated) switch
        {
            (not null, true) => 0,
            (null, false) => IdleMicroseconds,
            _ => IntervalMicroseconds,
        };
        _notBefore = nowMicroseconds + pauseMicroseconds;
    }
}
