using System.Diagnostics.Metrics;
using RaftQueue.Jobs;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class JobTimesTests
{
    /// <summary>
    /// A job's wait and run times must be recorded once, even though every node applies its entries and a restarted node applies
    /// them again.
    /// </summary>
    [Fact]
    public void EachJobIsMeasuredOnceHoweverManyNodesApplyIt()
    {
        var measured = new List<(string Name, double Seconds)>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Name.StartsWith("raftqueue.job.", StringComparison.Ordinal))
                listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<double>(
            (instrument, seconds, tags, _) =>
            {
                if (tags[0].Value is "measured-once")
                    measured.Add((instrument.Name, Math.Round(seconds)));
            }
        );
        listener.Start();

        var cluster = new SimulatedCluster(3, 1, seed: 61);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        for (int i = 0; i < 5; i++)
            cluster.Enqueue(leader, "measured-once", "0");
        cluster.RunFor(3_000);
        CommandOutcome leased = cluster.Await(cluster.LeaseAsync(leader, "measured-once", 5, waitMs: 0), "jobs");
        cluster.RunFor(7_000);
        foreach ((JobId job, ulong fence, _) in TestCommands.Grants(leased))
            cluster.Await(leader.Node!.SubmitAsync(job.Shard, CommandType.Ack, TestCommands.Ack(job, fence)), "an ack");
        foreach (SimulatedNode node in cluster.Nodes)
        {
            cluster.Crash(node, CrashMode.ProcessDeath);
            cluster.Start(node);
            cluster.AwaitLeader();
        }

        cluster.AwaitSameState();
        (string, double)[] once = [("raftqueue.job.wait.duration", 3), ("raftqueue.job.run.duration", 7)];
        Assert.Equal(once.SelectMany(each => Enumerable.Repeat(each, 5)), measured);
    }
}
