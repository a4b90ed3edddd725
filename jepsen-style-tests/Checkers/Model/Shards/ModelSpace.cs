using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// The store's verdicts on sizes, which the model cannot compute because it does not know their encoding. The model requires
/// exactly one wherever the rules call for a check.
/// </summary>
public sealed class ModelSpace
{
    private readonly Queue<bool> _quotas = [];
    private readonly Queue<bool> _overfull = [];

    public bool HasUnusedVerdicts => _quotas.Count + _overfull.Count > 0;

    /// <summary>Takes the verdicts of the entry that the model applies next.</summary>
    public void Add(ApplyOutput output)
    {
        output.ByteQuotaVerdicts.ForEach(_quotas.Enqueue);
        output.OverfullVerdicts.ForEach(_overfull.Enqueue);
    }

    public bool ExceedsQuota(string queue)
    {
        Require.That(_quotas.TryDequeue(out bool isExceeded), $"the store added to {queue} without checking its quota");
        return isExceeded;
    }

    /// <summary>Returns whether an item's follow-up jobs must wait, given what is known about the shard of each.</summary>
    public bool GrowsOverfullState(ReplicatedSettings settings, IReadOnlyList<ShardRoom?> targets)
    {
        if (targets.Count == 0)
            return false;
        Require.That(_overfull.TryDequeue(out bool grows), $"the store added {targets.Count} follow-ups without a check");
        Require.That(
            !grows || settings.StateHighWaterPages > 0 || targets.Any(room => room?.IsOverfull == true),
            $"P11: {targets.Count} follow-up jobs were deferred although no state was overfull"
        );
        return grows;
    }
}
