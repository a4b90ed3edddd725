using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;
using static RaftQueue.Jobs.Tests.Recovery.LoggedCluster;

namespace RaftQueue.Jobs.Tests.Recovery;

/// <summary>A cluster is recovered from a node on which one shard's log ends earlier than the others.</summary>
public sealed class ShardReconciliationTests : IDisposable
{
    private readonly LoggedCluster _lost = new();

    public void Dispose() => _lost.Dispose();

    [Fact]
    public void AMessageWhoseReceiptWasDiscardedDoesNotBlockTheOutbox()
    {
        FollowUp(_lost);
        int[] early = _lost.Position;
        for (int i = 0; i < 3; i++)
        {
            _lost.Settle();
            FollowUp(_lost);
        }

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        Assert.Equal(3, recovered.Shards[1].Count(QueueIn(1), JobState.Ready));
        FollowUp(recovered);
        recovered.Settle();
        Assert.Equal(4, recovered.Shards[1].Count(QueueIn(1), JobState.Ready));
    }

    [Fact]
    public void AShardThatEndsBeforeItsFirstSettingsDoesNotKeepADeliveredMessage()
    {
        using var lost = new LoggedCluster(hasSettings: false);
        lost.Enqueue(0, DependingOn(lost.Enqueue(1)));
        int early = lost.Position[0];
        lost.Configure();
        lost.Settle();
        lost.Enqueue(0, DependingOn(lost.Enqueue(1)));
        lost.Settle();

        using LoggedCluster recovered = lost.CutAfter([early, .. lost.Position[1..]]).Recover();
        Assert.False(recovered.Shards[0].Store.HasMessages);
    }

    [Fact]
    public void AJobWhoseDependencyIsMissingDies()
    {
        int[] early = _lost.Position;
        JobId dependent = _lost.Enqueue(1, DependingOn(_lost.Enqueue(0)));
        _lost.Settle();

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        JobDetails job = recovered.Read(dependent)!;
        Assert.Equal((JobState.Dead, JobReason.Dependency), (job.State, job.Reason));
        Assert.EndsWith("no longer exists", job.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void ALostSubscriptionIsRenewed()
    {
        JobId dependency = _lost.Enqueue(0);
        int[] early = _lost.Position;
        JobId dependent = _lost.Enqueue(1, DependingOn(dependency));
        _lost.Settle();

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        Assert.Equal(JobState.Blocked, recovered.Read(dependent)!.State);
        recovered.Run(0, CommandType.Ack, Bodies.Ack(recovered.Lease(0)));
        recovered.Settle();
        Assert.Equal(JobState.Ready, recovered.Read(dependent)!.State);
    }

    [Fact]
    public void ALostReportIsRepeatedWithItsResult()
    {
        JobId dependent = _lost.Enqueue(1, DependingOn(_lost.Enqueue(0)));
        _lost.Settle();
        int[] early = _lost.Position;
        _lost.Run(0, CommandType.Ack, Bodies.Ack(_lost.Lease(0), result: "4711"));
        _lost.Settle();

        using LoggedCluster recovered = RecoverWithShardAt(1, early);
        Assert.Equal(JobState.Ready, recovered.Read(dependent)!.State);
        Assert.Equal(_lost.Read(dependent)!.Dependencies, recovered.Read(dependent)!.Dependencies);
    }

    [Fact]
    public void APendingReportOfADeletedDependencyIsNotOvertaken()
    {
        JobId dependent = _lost.Enqueue(1, DependingOn(_lost.Enqueue(0, new PlainJob { KeepMs = 0 })));
        _lost.Settle();
        _lost.Run(0, CommandType.Ack, Bodies.Ack(_lost.Lease(0)));

        using LoggedCluster recovered = _lost.CutAfter(_lost.Position).Recover();
        Assert.Equal(JobState.Ready, recovered.Read(dependent)!.State);
    }

    [Fact]
    public void MoreDependentsThanOneBatchAreSubscribedAgain()
    {
        const int Dependents = JobLimits.MaxMessagesInFlight + 10;
        int[] early = _lost.Position;
        for (int i = 0; i < Dependents; i++)
            _lost.Enqueue(1, DependingOn(_lost.Enqueue(0)));
        _lost.Settle();

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        Assert.Equal(Dependents, recovered.Shards[1].Count(QueueIn(1), JobState.Dead));
    }

    [Fact]
    public void AScheduleThatWasMovedExistsOnlyInItsNewShard()
    {
        _lost.Run(
            0,
            CommandType.PutSchedule,
            Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(0) })
        );
        int[] early = _lost.Position;
        _lost.Run(0, CommandType.DeleteSchedule, Bodies.Schedule("s"));
        _lost.Run(
            2,
            CommandType.PutSchedule,
            Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(2) })
        );

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        Assert.Equal([0, 0, 1], recovered.Shards.Select(shard => shard.Replica.Schedules().Count));
    }

    [Fact]
    public void APendingMoveOfAScheduleDoesNotAddAnOutdatedCopy()
    {
        PutSchedule(holder: 0, to: 0, ballot: 1);
        PutSchedule(holder: 0, to: 1, ballot: 2);
        int[] early = _lost.Position;
        _lost.Settle();
        PutSchedule(holder: 1, to: 2, ballot: 3);
        _lost.Settle();

        using LoggedCluster recovered = _lost.CutAfter(early[0], early[1], _lost.Position[2]).Recover();
        Assert.Equal([0, 0, 1], recovered.Shards.Select(shard => shard.Replica.Schedules().Count));

        void PutSchedule(int holder, int to, long ballot)
        {
            var claim = NameClaim.Of(NameClaim.BucketOf("s"u8), ballot);
            _lost.RunEverywhere(CommandType.ClaimName, NameBodies.Claim(claim));
            byte[] put = Bodies.PutSchedule("s", new PlainSchedule { EveryMs = 60_000, Queue = QueueIn(to) });
            Assert.Equal(ResultCode.Ok, _lost.Run(holder, CommandType.PutSchedule, CommandEnvelope.WithClaim(put, claim)));
        }
    }

    /// <summary>A job is dead-lettered only if it has no dependents.</summary>
    [Theory]
    [InlineData(0, JobState.Dead)]
    [InlineData(1, JobState.Cancelled)]
    public void AJobHasDependentsExactlyIfTheyWereRecovered(int behind, JobState expected)
    {
        var settings = new SettingsPatch { Limits = [("deadLetterQueue", QueueIn(0, "dead"))] };
        _lost.Run(0, CommandType.PutQueue, Bodies.PutQueue(QueueIn(0), replaceAll: false, settings.Write));
        JobId dependency = _lost.Enqueue(0);
        int[] early = _lost.Position;
        _lost.Enqueue(1, DependingOn(dependency));
        _lost.Settle();

        using LoggedCluster recovered = RecoverWithShardAt(behind, early);
        if (behind == 0)
        {
            // The subscription must outlast the job's success.
            recovered.Run(0, CommandType.Ack, Bodies.Ack(recovered.Lease(0)));
            recovered.Settle();
            recovered.Run(0, CommandType.Retry, Bodies.CancelOrRetry(dependency));
        }

        recovered.Run(0, CommandType.Nack, Bodies.Nack(recovered.Lease(0), dead: true));
        Assert.Equal(expected, recovered.Read(dependency)!.State);
    }

    [Theory]
    [InlineData(0, "old", "new")]
    [InlineData(1, "new", "old")]
    public void ExactlyTheDeadLetterQueuesThatSettingsNameAreKept(int behind, string named, string unnamed)
    {
        SetDeadLetterQueue(_lost, QueueIn(1, "old"));
        int[] early = _lost.Position;
        SetDeadLetterQueue(_lost, QueueIn(1, "new"));

        using LoggedCluster recovered = RecoverWithShardAt(behind, early);
        Assert.Equal((true, false), (SurvivesItsLastJob(named), SurvivesItsLastJob(unnamed)));
        SetDeadLetterQueue(recovered, null);
        Assert.False(SurvivesItsLastJob(named));

        bool SurvivesItsLastJob(string prefix)
        {
            recovered.Enqueue(1, prefix: prefix);
            recovered.Run(1, CommandType.Purge, Bodies.Operation(QueueIn(1, prefix)));
            recovered.Settle();
            return recovered.Shards[1].Replica.Queue(QueueIn(1, prefix)) is not null;
        }
    }

    [Fact]
    public void EveryShardHasTheLatestLimits()
    {
        _lost.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("changed", new Limit(1, null)));
        _lost.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("deleted", new Limit(1, null)));
        int[] early = _lost.Position;
        _lost.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("changed", new Limit(2, null)));
        _lost.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("deleted", null));
        _lost.RunEverywhere(CommandType.PutLimit, Bodies.PutLimit("new", new Limit(3, null)));

        using LoggedCluster recovered = RecoverWithShardAt(0, early);
        LoggedShard shard = recovered.Shards[0];
        Assert.Equal(
            (2, null, 3),
            (shard.LimitNamed("changed")?.Concurrency, shard.LimitNamed("deleted"), shard.LimitNamed("new")?.Concurrency)
        );
    }

    [Theory]
    [InlineData(0, SecretChoice.All)]
    [InlineData(0, SecretChoice.Older)]
    [InlineData(0, SecretChoice.Newer)]
    [InlineData(1, SecretChoice.All)]
    public void ARevocationThatAnyShardKnowsAppliesInAll(int behind, SecretChoice choice)
    {
        foreach (string name in new[] { "leaked", "leaked", "kept" })
            _lost.Run(0, CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token(name)));
        ulong[] secrets = [.. _lost.Shards[0].Store.ValidTokens.Ids];
        int[] early = _lost.Position;
        _lost.Run(0, CommandType.DeleteToken, AccessBodies.Delete("leaked", choice));
        ValidTokensCommand valid = _lost.Shards[0].Store.ValidTokens;
        for (int shard = 1; shard < ShardCount; shard++)
            _lost.Run(shard, CommandType.ValidTokens, Command.Encode(valid.Write));

        using LoggedCluster recovered = RecoverWithShardAt(behind, early);
        recovered.Run(0, CommandType.CreateToken, AccessBodies.Create(AccessBodies.Token("new")));
        ulong created = recovered.Shards[0].Store.ValidTokens.Ids.Max();
        for (int shard = 0; shard < ShardCount; shard++)
        {
            byte[] enqueue = Bodies.Enqueue(QueueIn(shard), single: false, [new PlainJob()]);
            IEnumerable<ulong> accepted = secrets
                .Append(created)
                .Where(id => recovered.Run(shard, CommandType.Enqueue, new PlainCaller(id).AddTo(enqueue)) == ResultCode.Ok);
            Assert.Equal([.. valid.Ids, created], accepted.ToList());
        }
    }

    [Theory]
    [InlineData(0, ClusterVersions.Oldest)]
    [InlineData(1, ClusterVersions.TestOnly)]
    public void AllShardsGetTheHighestClusterVersionAmongThem(int upgraded, byte expected)
    {
        using var lost = new LoggedCluster(ClusterVersions.Oldest);
        foreach (LoggedShard shard in lost.Shards.Take(upgraded))
            shard.RaiseVersion(lost.Now, ClusterVersions.TestOnly);
        FollowUp(lost);

        using LoggedCluster recovered = lost.CutAfter(lost.Position).Recover();
        Assert.All(recovered.Shards, shard => Assert.Equal(expected, shard.Store.ClusterVersion));
        Assert.Equal(1, recovered.Shards[1].Count(QueueIn(1), JobState.Ready));
    }

    /// <summary>Finishes a job in shard 0 that has a follow-up job in shard 1.</summary>
    private static void FollowUp(LoggedCluster cluster)
    {
        cluster.Enqueue(0);
        cluster.Run(0, CommandType.Ack, Bodies.Ack(cluster.Lease(0), followUps: [new ModelFollowUp(QueueIn(1), new PlainJob())]));
    }

    private static void SetDeadLetterQueue(LoggedCluster cluster, string? name)
    {
        var settings = new ModelMap { ["deadLetterQueue"] = name };
        cluster.Run(0, CommandType.PutQueue, Bodies.PutQueue(QueueIn(0), replaceAll: false, settings.Write));
        cluster.Settle();
    }

    private LoggedCluster RecoverWithShardAt(int shard, int[] earlier)
    {
        int[] position = _lost.Position;
        position[shard] = earlier[shard];
        return _lost.CutAfter(position).Recover();
    }
}
