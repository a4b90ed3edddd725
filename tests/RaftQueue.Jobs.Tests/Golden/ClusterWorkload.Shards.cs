using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for claims and lasting subscriptions.</summary>
internal sealed partial class ClusterWorkload
{
    /// <summary>Sets a limit, and moves a schedule that has run, with a superseded claim in between.</summary>
    private void UseClaims()
    {
        NameClaim older = NameClaim.Of(bucket: 7, ballot: 1);
        NameClaim newer = NameClaim.Of(bucket: 7, ballot: 2);
        cluster.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(older));
        cluster.Run(0, CommandType.PutLimit, CommandEnvelope.WithClaim(Bodies.PutLimit("claimed", new Limit(2, null)), older));
        cluster.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(newer));
        cluster.Settle();
        cluster.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(newer));
        cluster.Run(0, CommandType.PutSchedule, Put(shard: 0, newer));
        cluster.Run(0, CommandType.RunSchedule, Bodies.Schedule("moving"));
        cluster.Run(0, CommandType.PutSchedule, Put(shard: 1, older));
        cluster.Run(0, CommandType.PutSchedule, Put(shard: 1, newer));
        cluster.Settle();

        static byte[] Put(int shard, NameClaim claim) =>
            CommandEnvelope.WithClaim(
                Bodies.PutSchedule("moving", new() { EveryMs = HourMs, Queue = QueueOf(shard, "moving") }),
                claim
            );
    }

    /// <summary>
    /// Shares a result among subscriptions from before and after the success, and ends a hold and a subscription.
    /// </summary>
    private void ShareResults()
    {
        (string source, string kept, string purged) = (QueueOf(0, "sharing"), QueueOf(1, "kept"), QueueOf(1, "purged"));
        JobId job = cluster.Enqueue(source, new PlainJob())[0];
        cluster.Run(0, CommandType.HoldDependencies, Bodies.HoldDependencies(job));
        cluster.Run(0, CommandType.HoldDependencies, Bodies.EndHolds(job));
        EnqueueDependents(purged);
        EnqueueDependents(kept);
        cluster.Run(source, CommandType.Ack, Bodies.Ack(cluster.Lease(source, 1), "\"shared\""));
        EnqueueDependents(kept);
        cluster.Run(purged, CommandType.Purge, Bodies.Operation(purged));
        cluster.Settle();

        void EnqueueDependents(string queue)
        {
            cluster.Run(0, CommandType.HoldDependencies, Bodies.HoldDependencies(job));
            cluster.Enqueue(queue, Jobs(2, _ => new() { DependsOn = [RecordedCluster.DependencyOn(job)] }));
            cluster.Settle();
        }
    }
}
