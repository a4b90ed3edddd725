using RaftQueue.Jobs;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests admission by queueing delay. All times are virtual.</summary>
public sealed class OverloadTests
{
    [Fact]
    public void AdmittedRequestsFinishInTimeDuringAndAfterAStorm()
    {
        using var cluster = new SimulatedCluster(1, 1, seed: 1);
        cluster.StartAll();
        SimulatedNode node = cluster.AwaitLeader();
        cluster.Enqueue(node, "work", "1");
        cluster.RunUntil(() => node.Node!.IsReady, "the node is ready");
        ShardApply apply = node.Node!.Parts.Applies[0];
        var calls = new List<Task<CommandOutcome>>();

        // The node applies one entry every 4 ms, while the storm adds one every millisecond.
        void Run(int ms, bool storms)
        {
            for (int i = 0; i < ms; i++)
            {
                if (i % 4 == 0)
                    apply.HoldBelow(apply.Link.AppliedIndex + 2, Assert.True);
                if (storms)
                    calls.Add(cluster.EnqueueAsync(node, "work", "1").AsTask());
                cluster.RunFor(1);
            }
        }

        cluster.AfterStep = () => Assert.True(node.Node.IsReady);
        Run(8_000, storms: true);
        cluster.AfterStep = null;
        Task<CommandOutcome> ack = node
            .Node.SubmitAsync(default, CommandType.Ack, TestCommands.Ack(new JobId(1, default, 1), 1))
            .AsTask();
        Run(1_000, storms: false);
        Assert.True(ack.IsCompleted && calls.TrueForAll(call => call.IsCompleted));
        Assert.Equal(OutcomeKind.Applied, OutcomeOf(cluster, ack).Kind);
        Assert.InRange(calls.TakeLast(1_000).Count(call => OutcomeOf(cluster, call).Kind == OutcomeKind.Applied), 200, 300);
        apply.ReleaseHold();
        AssertBurstIsAdmitted(cluster, node);
    }

    [Fact]
    public void AFailoverRejectsNothing()
    {
        using var cluster = new SimulatedCluster(3, 1, seed: 2);
        cluster.StartAll();
        SimulatedNode leader = cluster.AwaitLeader();
        SimulatedNode follower = cluster.Nodes.First(node => node != leader);
        cluster.Enqueue(follower, "work", "1");
        cluster.Crash(leader, CrashMode.ProcessDeath, silently: true);
        AssertBurstIsAdmitted(cluster, follower);
        AssertBurstIsAdmitted(cluster, follower);
    }

    [Fact]
    public void OneTokenCannotTakeAllOfTheReducedLimit()
    {
        var admission = new DelayAdmission();
        for (int interval = 1; interval <= 2; interval++)
        {
            admission.RecordDelay(delayMs: 5_000);
            admission.Sweep(interval * 1_000, commitMs: 1);
        }

        Assert.InRange(Enumerable.Range(0, 1_000).Count(_ => admission.TryAdmit("noisy")), 1, DelayAdmission.MinLimit - 1);
        Assert.True(admission.TryAdmit("quiet"));
    }

    [Fact]
    public void RequestsThatEachTakeSecondsAreLimitedToo()
    {
        var admission = new DelayAdmission();
        Assert.All(Enumerable.Range(0, 100), _ => Assert.True(admission.TryAdmit(null)));
        for (long nowMs = 50; nowMs <= 3_000; nowMs += 50)
        {
            if (nowMs % 1_000 == 0)
                admission.RecordDelay(nowMs);
            admission.Sweep(nowMs, commitMs: 1);
        }

        Assert.False(admission.TryAdmit(null));
    }

    private static void AssertBurstIsAdmitted(SimulatedCluster cluster, SimulatedNode node)
    {
        List<Task<CommandOutcome>> burst =
        [
            .. Enumerable.Range(0, 500).Select(_ => cluster.EnqueueAsync(node, "work", "1").AsTask()),
        ];
        Assert.All(burst, call => Assert.Equal(OutcomeKind.Applied, OutcomeOf(cluster, call).Kind));
    }

    private static CommandOutcome OutcomeOf(SimulatedCluster cluster, Task<CommandOutcome> call) =>
        cluster.Await(new ValueTask<CommandOutcome>(call), "a response");
}
