using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Capacity;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.TestKit;

namespace RaftQueue.Jobs.Tests.Model;

/// <summary>Generates quotas and the usage in other shards, and compares the usage in this one with a recount.</summary>
public sealed partial class ModelRun
{
    private static readonly string[] QuotaPatterns = ["*", "a", "b*", "c*"];

    private bool _hasQuotas;
    private RemoteUsage? _remoteUsage;

    /// <summary>Also retains succeeded jobs for long enough that they can be removed early.</summary>
    private void BeginQuotas()
    {
        ReplicatedSettings settings = Settings with { DefaultKeepMs = 90_000 };
        _model.Set(settings);
        Add(CommandType.Settings, Bodies.Settings(settings), () => ResultText.Head(ResultCode.Ok, false, _index));
        PutQuota(new Quota("*", MaxQueues: null, MaxBytes: 4_000));
    }

    private void ManageQuotas(Choices choices)
    {
        if (choices.OneIn(4))
            RemoveHistory(choices);
        if (_model.QuotaVersion > 0 && choices.OneIn(3))
        {
            Flush();
            var sync = new SyncQuotasCommand(
                _model.QuotaVersion - (choices.OneIn(4) ? 1UL : 0),
                [.. _model.Quotas.Select(each => (each.Quota, AnyUsage(choices)))]
            )
            {
                IsDiskLow = choices.OneIn(2),
            };
            Add(CommandType.SyncQuotas, sync.Encode(), () => _model.SyncQuotas(sync));
            return;
        }

        PutQuota(
            new Quota(choices.Of(QuotaPatterns), choices.Of<long?>(null, null, 1, 2), choices.Of<long?>(null, 0, 900, 2_500))
        );
    }

    /// <summary>Proposes a leader's plan, or arbitrary jobs as an outdated plan might. The follower never plans.</summary>
    private void RemoveHistory(Choices choices)
    {
        Flush();
        _now += choices.Of(0, 59_000, 60_000);
        RemoveHistoryCommand command =
            new HistoryPlan(_local.Store, HistoryPlan.QuotaExcesses(_local.Store, [_local.Store], _now), _now, []).Command
                is { } planned
            && choices.OneIn(2)
                ? planned
                : new([.. _ids.Values.TakeLast(50).Select(id => (id.Slot, id.Sequence))]);
        Add(CommandType.RemoveHistory, command.Encode(), () => _model.RemoveHistory(command));
    }

    private void PutQuota(Quota quota) => Add(CommandType.PutQuota, QuotaBodies.Put(quota), () => _model.PutQuota(quota));

    private static QuotaUsage AnyUsage(Choices choices) => new(choices.Of(0, 0, 1), choices.Of(0, 0, 600));

    private static RemoteUsage? AnyRemoteUsage(Choices choices)
    {
        if (choices.OneIn(3))
            return null;
        var usage = new RemoteUsage();
        usage.ByPattern.Add(choices.Of(QuotaPatterns), AnyUsage(choices));
        usage.MissingQueues.UnionWith(QueueNames.Where(_ => choices.OneIn(2)));
        for (int shard = choices.Below(3); shard < 2; shard++)
            usage.ByShard.Add(
                shard,
                new ShardRoom(choices.Of(0, 1, 9), IsNearlyFull: choices.OneIn(2), IsOverfull: choices.OneIn(4))
            );
        usage.AreParentsLeased = choices.OneIn(2);
        return usage;
    }

    /// <summary>Compares the follower too, whose usage is regularly rebuilt from its pages.</summary>
    private void CompareQuotas()
    {
        Assert.False(_model.Space.HasUnusedVerdicts);
        Assert.Equal(_model.Quotas, _local.Store.Quotas.Rows.Select(row => (row.Quota, row.Local.Queues)));
        Assert.Equal(
            _local.Store.Quotas.Rows.Select(row => (row.Quota, row.Local, row.Remote)),
            _follower.Store.Quotas.Rows.Select(row => (row.Quota, row.Local, row.Remote))
        );
        if (!_local.Store.HasDueWork)
            ByteRecount.Check(_local);
    }
}
