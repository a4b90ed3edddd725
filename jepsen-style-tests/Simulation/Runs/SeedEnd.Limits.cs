using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>The part of the final phase that changes limits.</summary>
internal sealed partial class SeedEnd
{
    /// <summary>The time between two permits of the slowest rate that clients set, with the 10% that a rate may lose.</summary>
    private const long MaxMsPerPermit = 2_250;

    private bool _hasLimits = workload.Limits;

    /// <summary>
    /// Undoes what is meant to stop all work: pauses, and limits with a concurrency of 0. The jobs must finish under all other
    /// limits.
    /// </summary>
    public void EndPauses()
    {
        foreach (string queue in workload.Limits ? Workload.Limited : [])
        {
            if (!tally.Exemptions.Allow(Exemption.PausedQueue, IsPaused(queue)))
                continue;
            SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
            Operation resume = New(node, OperationKind.Resume, queue);
            Complete(node, resume, ClientCommands.QueueAction(resume));
            Require.That(resume.IsOk, $"P11: {resume}");
        }

        foreach ((ShardId shard, string name) in NamedLimits())
        {
            if (tally.Exemptions.Allow(Exemption.LimitOfZero, AllowsNoJob(shard, name)))
                RemoveLimit(shard, name);
        }
    }

    /// <summary>Removes all limits, for the checks that expect every new job to be leased immediately.</summary>
    public void LiftLimits()
    {
        _hasLimits = false;
        foreach (string queue in workload.Limits ? Workload.Limited : [])
        {
            SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
            Operation put = New(node, OperationKind.PutQueue, queue);
            Complete(node, put, ClientCommands.PutQueue(put, new SettingsPatch { ReplaceAll = true }));
            Require.That(put.IsOk || put.Code == ResultCode.TooManyQueues, $"P11: {put}");
        }

        foreach ((ShardId shard, string name) in NamedLimits())
            RemoveLimit(shard, name);
    }

    private IEnumerable<(ShardId Shard, string Name)> NamedLimits() =>
        from shard in Enumerable.Range(0, workload.HasNamedLimits ? workload.Shards : 0)
        from name in Workload.LimitSettings
        select (new ShardId((ushort)shard), name);

    private bool IsPaused(string queue)
    {
        using var view = new PooledBuffer();
        if (!NewestStore(ShardOf(queue)).TryWriteQueue(Encoding.UTF8.GetBytes(queue), new MessagePackWriter(view)))
            return false;
        var reader = new MessagePackReader(view.WrittenSpan);
        Require.Readable(QueueView.TryRead(ref reader, out QueueView found));
        return found.Paused;
    }

    private bool AllowsNoJob(ShardId shard, string limit)
    {
        using var view = new PooledBuffer();
        if (!NewestStore(shard).TryWriteLimit(Encoding.UTF8.GetBytes(limit), new MessagePackWriter(view)))
            return false;
        var reader = new MessagePackReader(view.WrittenSpan);
        Require.Readable(LimitView.TryRead(ref reader, out LimitView found));
        return found.Limit.Concurrency == 0;
    }

    private JobStore NewestStore(ShardId shard) =>
        cluster.Nodes.Select(node => node.Node!.Parts.Applies[shard.Value].Store).MaxBy(store => store.AppliedIndex.Value)!;

    private void RemoveLimit(ShardId shard, string name)
    {
        SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
        Operation put = New(node, OperationKind.PutLimit, "");
        put.Shard = shard;
        Complete(node, put, ClientCommands.PutLimit(put, name, limit: null));
        Require.That(put.IsOk || put.Code == ResultCode.LimitNotFound, $"P11: {put}");
    }
}
