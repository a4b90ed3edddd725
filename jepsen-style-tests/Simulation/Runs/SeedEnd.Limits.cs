using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>The part of the final phase that removes limits, so that every remaining job can be leased.</summary>
internal sealed partial class SeedEnd
{
    /// <summary>Resumes all queues and removes all limits, so that no job is held back.</summary>
    public void LiftLimits()
    {
        foreach (string queue in workload.Limits ? Workload.Limited : [])
        {
            SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
            Operation resume = New(node, OperationKind.Resume, queue);
            Complete(node, resume, ClientCommands.QueueAction(resume));
            Operation put = New(node, OperationKind.PutQueue, queue);
            Complete(node, put, ClientCommands.PutQueue(put, new SettingsPatch { ReplaceAll = true }));
            Require.That(resume.IsOk || resume.Code == ResultCode.QueueNotFound, $"P11: {resume}");
            Require.That(put.IsOk || put.Code == ResultCode.TooManyQueues, $"P11: {put}");
        }

        for (int shard = 0; workload.HasNamedLimits && shard < workload.Shards; shard++)
        {
            foreach (string name in Workload.LimitSettings)
                RemoveLimit(new ShardId((ushort)shard), name);
        }
    }

    private void RemoveLimit(ShardId shard, string name)
    {
        SimulatedNode node = cluster.Nodes[history.NextId % cluster.Nodes.Count];
        Operation put = New(node, OperationKind.PutLimit, "");
        put.Shard = shard;
        Complete(node, put, ClientCommands.PutLimit(put, name, limit: null));
        Require.That(put.IsOk || put.Code == ResultCode.LimitNotFound, $"P11: {put}");
    }
}
