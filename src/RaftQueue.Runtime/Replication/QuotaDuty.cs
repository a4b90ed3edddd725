using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// On a shard's leader, keeps the shard's copy of the quotas, and of their usage in the other shards, close to what this node has
/// applied. Schedules, dead letters and moves depend on that copy, because no request brings them a newer one. The copy also
/// says whether disk space is low, which applying the log cannot observe. Runs on the replica loop.
/// </summary>
internal sealed class QuotaDuty(ShardReplica replica, NodeShared node)
{
    private const long IntervalMicroseconds = 100_000;

    private long _notBefore;
    private LogIndex _index;

    public void TermStarted() => _index = LogIndex.Zero;

    public void Run(long nowMicroseconds)
    {
        if (nowMicroseconds < _notBefore || _index > replica.Link.AppliedIndex)
            return;
        _notBefore = nowMicroseconds + IntervalMicroseconds;
        QuotaTable[] tables = [.. replica.Loop.Shards.Select(static shard => shard.Apply.Store.Quotas)];
        SyncQuotasCommand command = SyncQuotasCommand.For(replica.Shard, tables) with
        {
            IsDiskLow = node.IsDiskFull || replica.VotersAreFull,
        };
        if (!command.IsNeededBy(tables[replica.Shard.Value]))
            return;
        _index = replica.Raft.LastIndex.Next;
        replica.Proposals.AddOwn(CommandType.SyncQuotas, command.Encode());
    }
}
