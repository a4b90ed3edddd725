using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using static RaftQueue.Jobs.Tests.Bulk.BulkShard;

namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for the schedules of cluster version 5. They leave an ended schedule with a tag and a gap.</summary>
internal sealed partial class ClusterWorkload
{
    private const string Plan = "plan";

    private void BoundSchedules()
    {
        var schedule = new PlainSchedule
        {
            EveryMonths = 1,
            StartAtMs = cluster.Now,
            EndAtMs = cluster.Now + 1_000,
            Queue = QueueOf(0, Plan),
        };
        cluster.Run(0, CommandType.PutSchedule, Bodies.PutSchedule(Plan, schedule, (80, 0), WriteCondition.Absent));
        cluster.Now += 2_000;
        NameClaim claim = NameClaim.Of(bucket: 8, ballot: 1);
        cluster.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(claim));
        schedule = schedule with { Queue = QueueOf(1, Plan), EndAtMs = null };
        byte[] move = Bodies.PutSchedule(Plan, schedule, condition: new(cluster.Schedule(0, Plan).Tag!.Value));
        cluster.Run(0, CommandType.PutSchedule, CommandEnvelope.WithClaim(move, claim));
        cluster.Settle();
        long startMs = schedule.StartAtMs.Value;
        byte[] backfill = Bodies.Backfill(Plan, cluster.Schedule(1, Plan).Tag!.Value, [startMs, startMs + 1], (81, 0));
        cluster.Run(1, CommandType.BackfillSchedule, backfill);
        cluster.Run(1, CommandType.PutSchedule, Bodies.PutSchedule(Plan, schedule with { EndAtMs = startMs }));
    }
}
