using System.Text;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// Quotas. The model counts queues itself. It does not know the store's encoding, so it takes the verdicts on bytes from the
/// store, and requires exactly one wherever new work meets a quota with <c>maxBytes</c>.
/// </summary>
public sealed partial class JobModel
{
    private readonly SortedDictionary<string, (Quota Quota, long RemoteQueues)> _quotas = new(StringComparer.Ordinal);

    // The queues that the work being checked would create, and those that the current command has asked other shards to create.
    private readonly HashSet<string> _wantedQueues = [];
    private readonly HashSet<string> _sentQueues = [];
    private ulong _quotaVersion;
    private bool _hasDeferredItem;
    private bool _isDiskLow;

    public ModelSpace Space { get; } = new();

    /// <summary>What the next command's envelope says about the other shards. The caller sets this.</summary>
    public RemoteUsage? RemoteUsage { get; set; }

    public ulong QuotaVersion => _quotaVersion;

    /// <summary>The quotas in the order of their patterns, each with the number of this shard's queues that match it.</summary>
    public IEnumerable<(Quota Quota, long Queues)> Quotas =>
        _quotas.Values.Select(each => (each.Quota, (long)_queues.Keys.Count(queue => Applies(each.Quota, queue))));

    public string PutQuota(Quota quota)
    {
        Last = new ModelEffect();
        bool exists = _quotas.TryGetValue(quota.Pattern, out (Quota Quota, long RemoteQueues) before);
        if (quota.MaxQueues is not null || quota.MaxBytes is not null)
            _quotas[quota.Pattern] = (quota, before.RemoteQueues);
        else if (!_quotas.Remove(quota.Pattern))
            return Head(ResultCode.QuotaNotFound);
        _quotaVersion++;
        return Accept(null, Rows([$"{!exists} {quota}"]));
    }

    public string SyncQuotas(SyncQuotasCommand command)
    {
        if (command.Version < _quotaVersion)
            return Head(ResultCode.Ok);
        _quotaVersion = command.Version;
        _isDiskLow = command.IsDiskLow;
        _quotas.Clear();
        foreach ((Quota quota, QuotaUsage remote) in command.Rows)
            _quotas.Add(quota.Pattern, (quota, remote.Queues));
        return Head(ResultCode.Ok);
    }

    /// <summary>Removes those of the leader's chosen jobs that have no reason to be kept.</summary>
    public string RemoveHistory(RemoveHistoryCommand command)
    {
        foreach ((_, ulong sequence) in command.Jobs)
        {
            if (Touch(sequence) is not { } job || !Retention.IsExpendable(job))
                continue;
            Coverage.Add(job.IsKeptIndefinitely ? "kept jobs removed for lack of space" : "succeeded jobs removed early");
            Evict(job, isForSpace: true);
        }

        return Head(ResultCode.Ok);
    }

    private static bool Applies(Quota quota, string queue) =>
        QueuePatterns.Match(Encoding.ASCII.GetBytes(quota.Pattern), Encoding.ASCII.GetBytes(queue));

    /// <summary>Checks work that adds to these queues, and returns the first refusal with the position of its queue.</summary>
    /// <param name="queues">The queues, in the order of the work's parts.</param>
    /// <param name="anyShard">Whether the queues may belong to other shards.</param>
    /// <param name="checksShards">Whether a new queue must also fit into its shard.</param>
    private (ResultCode Code, int Position)? ExceededQuota(
        IEnumerable<string> queues,
        bool anyShard = false,
        bool checksShards = false
    )
    {
        _wantedQueues.Clear();
        foreach ((int position, string queue) in queues.Index())
        {
            bool isMissing =
                anyShard && !IsOwn(queue) ? RemoteUsage?.MissingQueues.Contains(queue) == true : Queue(queue) is null;
            bool creates = isMissing && !_sentQueues.Contains(queue) && _wantedQueues.Add(queue);
            if (creates && checksShards && IsShardOverfull(queue))
                return (ResultCode.TooManyQueues, position);
            Quota[] quotas = [.. _quotas.Values.Select(each => each.Quota).Where(quota => Applies(quota, queue))];
            ResultCode code =
                creates && quotas.Any(quota => QueuesWithWanted(quota) > quota.MaxQueues) ? ResultCode.QueueQuotaExceeded
                : quotas.Any(quota => quota.MaxBytes is not null) && Space.ExceedsQuota(queue) ? ResultCode.ByteQuotaExceeded
                : ResultCode.Ok;
            if (code == ResultCode.Ok)
                continue;
            Coverage.Add(
                code == ResultCode.QueueQuotaExceeded ? "work beyond a quota of queues" : "work beyond a quota of bytes"
            );
            return (code, position);
        }

        return null;
    }

    /// <summary>Returns the refusal of the first follow-up job that does not fit, or null if all are admitted.</summary>
    private (ResultCode Code, int Position)? AdmitFollowUps(IReadOnlyList<ModelFollowUp> followUps)
    {
        var rejection = Space.GrowsOverfullState(Settings, [.. followUps.Select(each => RoomFor(each.Queue))])
            ? (ResultCode.StateFull, 0)
            : ExceededQuota(followUps.Select(each => each.Queue), anyShard: true, checksShards: true);
        if (rejection is var (code, position))
        {
            // The model does not know the size of its own state, only whether it has a limit.
            bool maySpaceBeShort =
                _isDiskLow
                || Settings.StateHighWaterPages > 0
                || followUps.Any(each => RoomFor(each.Queue)?.IsNearlyFull == true);
            Require.That(
                code != ResultCode.ByteQuotaExceeded || maySpaceBeShort,
                $"P11: maxBytes deferred follow-up job {position} although space was not short"
            );
            _hasDeferredItem = true;
            Coverage.Add("follow-up jobs deferred for lack of room");
            return (code, position);
        }

        _sentQueues.UnionWith(_wantedQueues.Where(queue => !IsOwn(queue)));
        return null;
    }

    private ShardRoom? RoomFor(string queue) =>
        RemoteUsage?.ByShard.TryGetValue(ShardOf(queue).Value, out ShardRoom room) == true ? room : null;

    private bool IsShardOverfull(string queue) =>
        _sentQueues.Concat(_wantedQueues).Count(other => ShardOf(other) == ShardOf(queue))
        > (IsOwn(queue) ? Settings.MaxQueues - _queues.Count : RoomFor(queue)?.FreeQueues);

    private long QueuesWithWanted(Quota quota) =>
        _queues.Keys.Concat(_sentQueues).Concat(_wantedQueues).Count(queue => Applies(quota, queue))
        + (
            RemoteUsage?.ByPattern.TryGetValue(quota.Pattern, out QuotaUsage usage) == true
                ? usage.Queues
                : _quotas[quota.Pattern].RemoteQueues
        );

    private void EndQuotaCommand()
    {
        (RemoteUsage, _hasDeferredItem) = (null, false);
        _sentQueues.Clear();
    }
}
