using System.Globalization;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using RaftQueue.TestKit;
using static RaftQueue.Jobs.Tests.Recovery.LoggedCluster;

namespace RaftQueue.Jobs.Tests.Recovery;

/// <summary>Runs a random workload, cuts each shard's log at a random entry, and recovers a cluster from the remains.</summary>
public sealed class RandomCutTests
{
    private const string SeedVariable = "RAFTQUEUE_CUT_SEED";

    [Fact]
    public void ARecoveredClusterFinishesItsWorkAndAcceptsMore()
    {
        IEnumerable<int> seeds = Environment.GetEnvironmentVariable(SeedVariable) is { } only
            ? [int.Parse(only, CultureInfo.InvariantCulture)]
            : Enumerable.Range(1, TestRuns.Times(100));
        foreach (int seed in seeds)
        {
            if (Record.Exception(() => Check(seed)) is not { } failure)
                continue;
            Assert.Fail(
                $"{SeedVariable}={seed} dotnet test -c Release tests/RaftQueue.Jobs.Tests "
                    + $"--filter {nameof(RandomCutTests)}\n{failure}"
            );
        }
    }

    private static void Check(int seed)
    {
        var random = new Random(seed);
        using var lost = new LoggedCluster(ClusterVersions.Oldest);
        var history = new RandomHistory(lost, random);
        history.Run(steps: 250);
        // The logs of a real node end close to each other, so half of the cuts are in the last fifth.
        int[] cut = [.. lost.Position.Select(entries => random.Next(seed % 2 == 0 ? 1 : entries * 4 / 5, entries + 1))];
        using LoggedCluster cluster = lost.CutAfter(cut);
        Dictionary<JobId, JobState> survived = history
            .Jobs.Where(job => cluster.Read(job) is not null)
            .ToDictionary(job => job, job => cluster.Read(job)!.State);

        cluster.Recover();
        Assert.All(survived.Where(job => !job.Value.IsFinished()), job => Assert.NotNull(cluster.Read(job.Key)));
        Assert.Single(cluster.Shards.Select(shard => shard.LimitNamed(RandomHistory.LimitName)).Distinct());
        Assert.InRange(cluster.Shards.Sum(shard => shard.Replica.Schedules().Count), 0, 1);
        FinishAllJobs(cluster);
        AssertDependentsFollowTheirDependencies(cluster, history, survived);
        AssertNewFollowUpsArriveOnce(cluster, history);
        AssertAllPermitsAreFree(cluster);
    }

    private static void FinishAllJobs(LoggedCluster cluster)
    {
        JobState[] unfinished = [JobState.Ready, JobState.Scheduled, JobState.Blocked, JobState.Leased];
        for (
            int round = 0;
            cluster.Shards.Where((shard, i) => unfinished.Any(state => shard.Count(QueueIn(i), state) > 0)).Any();
            round++
        )
        {
            Assert.True(round < 200, "a job stays unfinished");
            cluster.Settle(afterMs: 900);
            for (int shard = 0; shard < ShardCount; shard++)
            {
                if (cluster.Lease(shard, maxJobs: 100) is [_, ..] tokens)
                    cluster.Run(shard, CommandType.Ack, Bodies.Ack(tokens));
                cluster.Settle();
            }
        }
    }

    private static void AssertDependentsFollowTheirDependencies(
        LoggedCluster cluster,
        RandomHistory history,
        Dictionary<JobId, JobState> survived
    )
    {
        foreach ((JobId dependent, JobId dependency) in history.Dependencies)
        {
            if (!survived.TryGetValue(dependent, out JobState state) || state != JobState.Blocked)
                continue;
            JobDetails job = cluster.Read(dependent)!;
            if (cluster.Read(dependency) is null && !history.Acked.Contains(dependency))
                Assert.Equal(JobReason.Dependency, job.Reason);
            if (cluster.Read(dependency)?.State == JobState.Succeeded)
                Assert.Equal(JobState.Succeeded, job.State);
        }
    }

    private static void AssertNewFollowUpsArriveOnce(LoggedCluster cluster, RandomHistory history)
    {
        ModelFollowUp[] followUps =
        [
            .. Enumerable.Range(0, ShardCount).Select(to => new ModelFollowUp(QueueIn(to, "new"), new PlainJob())),
        ];
        for (int shard = 0; shard < ShardCount; shard++)
        {
            Assert.True(cluster.Enqueue(shard).Sequence > history.HighestSequence, "an id of the lost cluster may be reused");
            LeaseToken token = Assert.Single(cluster.Lease(shard));
            Assert.True(token.Fence > history.HighestFence, "a fence of the lost cluster may be reused");
            cluster.Run(shard, CommandType.Ack, Bodies.Ack([token], followUps: followUps));
        }

        cluster.Settle();
        Assert.All(cluster.Shards, (shard, i) => Assert.Equal(ShardCount, shard.Count(QueueIn(i, "new"), JobState.Ready)));
    }

    /// <summary>Each shard in turn can use exactly as many permits as the limit has.</summary>
    private static void AssertAllPermitsAreFree(LoggedCluster cluster)
    {
        const int Permits = 3;
        cluster.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit(RandomHistory.LimitName, new Limit(Permits, null, true)));
        for (int shard = 0; shard < ShardCount; shard++)
        {
            cluster.Settle(afterMs: 10_000);
            for (int i = 0; i <= Permits; i++)
                cluster.Enqueue(shard, new PlainJob { Limits = [RandomHistory.LimitName] }, "limited");
            var tokens = new List<LeaseToken>();
            for (int i = 0; i < 2 * Permits; i++)
            {
                tokens.AddRange(cluster.Lease(shard, maxJobs: 10, "limited"));
                cluster.Settle(afterMs: 100);
            }

            Assert.Equal(Permits, tokens.Count);
            cluster.Run(shard, CommandType.Purge, Bodies.Operation(QueueIn(shard, "limited")));
            cluster.Settle();
            cluster.Run(shard, CommandType.Ack, Bodies.Ack(tokens));
            cluster.Settle(afterMs: 10_000);
        }
    }
}
