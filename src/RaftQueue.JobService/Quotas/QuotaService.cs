using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Manages quotas. The first shard orders the changes, and every shard has a copy. Thread-safe.</summary>
public sealed class QuotaService(Node node)
{
    private static ShardId Home => default;

    /// <summary>Returns whether a quota with this pattern can apply to any queue that the caller may use.</summary>
    public static bool IsVisible(Caller caller, string pattern)
    {
        byte[] stem = Encoding.ASCII.GetBytes(pattern.TrimEnd('*'));
        if (caller.MayUse(stem))
            return true;
        foreach (Range own in caller.Queues.AsSpan().Split(QueuePatterns.Separator))
        {
            if (pattern.EndsWith('*') && caller.Queues.AsSpan(own).StartsWith(stem))
                return true;
        }

        return false;
    }

    /// <summary>Returns the quotas that the caller may see, ordered by pattern, as far as this node has applied them.</summary>
    public List<QuotaStatus> ListApplied(Caller caller)
    {
        QuotaTable[] tables = Tables();
        return
        [
            .. from row in tables[Home.Value].Rows
            where IsVisible(caller, row.Quota.Pattern)
            select new QuotaStatus(row.Quota, QuotaTable.Sum(tables, row.Quota.Pattern)),
        ];
    }

    /// <summary>Like <see cref="ListApplied"/>, after a read of every shard. The list is valid if all are decided.</summary>
    public async Task<(ReadOutcome[] Reads, List<QuotaStatus> Quotas)> ListAsync(Caller caller, ReadConsistency consistency)
    {
        ReadOutcome[] reads = await Task.WhenAll(
                node.Shards.Select(shard => node.ReadAsync(shard, consistency, 0, static (_, _, _) => true).AsTask())
            )
            .ConfigureAwait(false);
        return (reads, ListApplied(caller));
    }

    /// <summary>Returns a quota's usage as far as this node has applied it.</summary>
    public QuotaUsage UsageOf(Caller caller, Quota quota)
    {
        caller.Require(Roles.Admin);
        return QuotaTable.Sum(Tables(), quota.Pattern);
    }

    /// <summary>
    /// Sets a quota, or deletes it if it has no bounds. The outcome is unknown unless every shard has confirmed the change. The
    /// leader of a shard that has not then completes it.
    /// </summary>
    public async Task<ResourceOutcome> PutAsync(Caller caller, Quota quota)
    {
        caller.Require(Roles.Admin);
        using var body = new PooledBuffer(256);
        PutQuotaCommand.Write(new MessagePackWriter(body), quota);
        CommandOutcome outcome = await node.SubmitAsync(caller, Home, CommandType.PutQuota, body).ConfigureAwait(false);
        if (outcome.Kind != OutcomeKind.Applied || outcome.Code is not (ResultCode.Ok or ResultCode.QuotaNotFound))
            return new(outcome);
        // A shard measures its usage when it receives a quota, so the second round can pass on the usage of all shards.
        bool isComplete = await TrySyncAsync().ConfigureAwait(false) && await TrySyncAsync().ConfigureAwait(false);
        return new(isComplete ? outcome : CommandOutcome.Unknown(Home));
    }

    private QuotaTable[] Tables() => [.. node.Shards.Select(node.QuotasOf)];

    private async Task<bool> TrySyncAsync()
    {
        QuotaTable[] tables = Tables();
        CommandOutcome[] outcomes = await Task.WhenAll(
                from shard in node.Shards
                let command = SyncQuotasCommand.For(shard, tables)
                where command.IsNeededBy(tables[shard.Value])
                select node.SubmitOwnedAsync(shard, CommandType.SyncQuotas, command.Encode()).AsTask()
            )
            .ConfigureAwait(false);
        return Array.TrueForAll(outcomes, static outcome => outcome is { Kind: OutcomeKind.Applied, Code: ResultCode.Ok });
    }
}
