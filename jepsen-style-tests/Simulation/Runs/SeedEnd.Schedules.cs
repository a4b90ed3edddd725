using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;

namespace RaftQueue.Simulation;

/// <summary>Ends the run's recurring schedules.</summary>
internal sealed partial class SeedEnd
{
    /// <summary>
    /// Requires that each schedule whose end has passed catches up, and then deletes all schedules, so that they create no more
    /// jobs. The response to a resume shows the checker how far a schedule has come.
    /// </summary>
    public void DeleteSchedules()
    {
        foreach (string name in workload.HasSchedules ? Workload.Schedules : [])
        {
            cluster.RunUntil(() => !OwesJobs(name), $"the last job of schedule {name}", DrainMs, everyMs: 10);
            foreach (OperationKind kind in (OperationKind[])[OperationKind.ResumeSchedule, OperationKind.DeleteSchedule])
            {
                SimulatedNode node = cluster.AwaitLeader(ShardOf(Workload.ScheduledQueue).Value);
                Operation call = New(node, kind, Workload.ScheduledQueue, schedule: name);
                Complete(node, call, ClientRequests.BodyOf(call));
                Require.That(call.End == OperationEnd.Applied, $"P11: {call}");
            }
        }
    }

    /// <summary>Returns whether a schedule's end has passed, and an occurrence before it has yet to run.</summary>
    private bool OwesJobs(string name)
    {
        int shard = ShardOf(Workload.ScheduledQueue).Value;
        if (cluster.Leader(shard)?.Node!.Parts.Applies[shard].Store is not { } store)
            return true;
        using var buffer = new PooledBuffer();
        if (!store.TryWriteSchedule(Encoding.UTF8.GetBytes(name), new MessagePackWriter(buffer)))
            return false;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Require.Readable(ScheduleView.TryRead(ref reader, out ScheduleView view));
        return view.Spec.EndAtMs <= store.LastTimestampMs
            && SeenSchedule.Of(view).DoneBeforeMs < view.Spec.EndAtMs
            && !tally.Exemptions.Allow(
                Exemption.NoCapacityForNewWork,
                view.Error == ResultCode.StateFull || view.Error.IsQuotaExceeded()
            );
    }
}
