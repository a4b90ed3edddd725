using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Recovery;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Paths;

/// <summary>Checks every cell of the table "Long jobs on each path" in docs/guides/long-jobs.md.</summary>
public sealed class LongJobPathTests
{
    public static TheoryData<string, string, string> Cells() => PathTableTests.CellsOf("long-jobs.md", "| event |");

    [Theory]
    [MemberData(nameof(Cells))]
    [Trait("Category", "Long")]
    public void EachFeatureBehavesAsDocumentedOnEachPath(string path, string feature, string documented)
    {
        foreach (int otherShard in new[] { 0, 1 })
        {
            LongJobScenario[] scenarios = feature switch
            {
                "resume state" => [new ResumeStateScenario(otherShard)],
                "waiting release" =>
                [
                    new WaitScenario(otherShard, forEvent: false),
                    new WaitScenario(otherShard, forEvent: true),
                ],
                "external job" => [new ExternalJobScenario(otherShard)],
                _ => throw new ArgumentException($"The table has an unknown column: {feature}"),
            };
            foreach (LongJobScenario scenario in scenarios)
            {
                // The cell's remark states this exception.
                bool isProtected = path == "PATCH of the payload" && scenario is WaitScenario { HasResumeState: true };
                using (scenario)
                    Assert.Equal((otherShard, isProtected ? "rejected" : documented), (otherShard, scenario.Observe(path)));
            }
        }
    }

    [Fact]
    public void AJobWhoseWaitEndsDoesNotOvertakeReadyJobs()
    {
        using var cluster = new TwoShards();
        JobId external = cluster.Enqueue("q", new PlainJob { IsExternal = true });
        JobId waiting = cluster.Enqueue("q", new PlainJob());
        var wait = new ModelItem(Assert.Single(cluster.Lease("q"))) { DependsOn = [Bodies.DependencyOn(external)] };
        cluster.Run("q", CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
        JobId ready = cluster.Enqueue("q", new PlainJob());
        cluster.Run("q", CommandType.Complete, ItemBodies.Complete(external));
        Assert.Equal([ready.Sequence, waiting.Sequence], cluster.Lease("q").Select(token => token.Job.Sequence));
    }

    [Fact]
    public void AJobDoesNotWaitForeverForAnExternalJobThatTheRecoveredDirectoryLacks()
    {
        using var lost = new LoggedCluster();
        int early = lost.Position[0];
        JobId external = lost.Enqueue(0, new PlainJob { IsExternal = true });
        JobId job = lost.Enqueue(1);
        var wait = new ModelItem(Assert.Single(lost.Lease(1))) { DependsOn = [Bodies.DependencyOn(external)] };
        lost.Run(1, CommandType.Release, ItemBodies.Of(CommandType.Release, [wait]));
        lost.Settle();
        Assert.Equal(JobState.Blocked, lost.Read(job)!.State);

        using LoggedCluster recovered = lost.CutAfter([early, .. lost.Position[1..]]).Recover();
        Assert.Equal((JobState.Dead, JobReason.Dependency), (recovered.Read(job)!.State, recovered.Read(job)!.Reason));
    }
}
