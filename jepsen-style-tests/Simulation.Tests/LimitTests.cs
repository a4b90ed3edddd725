using RaftQueue.Jobs;
using RaftQueue.TestKit;

namespace RaftQueue.Simulation.Tests;

/// <summary>
/// Tests that small capacity limits are occasionally reached and that the affected calls are rejected accordingly.
/// </summary>
public sealed class LimitTests
{
    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, TestRuns.Times(3)).Select(seed => (ulong)seed)];

    [Fact]
    [Trait("Category", "Long")]
    public void EveryCapacityLimitIsReached()
    {
        var rejections = new HashSet<string>();
        for (ulong seed = 1; seed <= 3; seed++)
        {
            SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
            {
                Nodes = 3,
                Shards = 1,
                DurationMs = 5_000,
                FaultGapMs = 2_000,
                Weights = [(FaultPattern.Die, 1), (FaultPattern.FullDisk, 1), (FaultPattern.HandOver, 1)],
                MaxPendingRequests = 3,
                MaxPendingBytes = 200_000,
                MaxLeaseWaiters = 1,
                MaxOpenReads = 1,
                MaxQueuedBytes = 1_500_000, // a log entry that batches several requests must fit within this limit
                NetworkConditions = new NetworkConditions(),
            };
            var settings = new ReplicatedSettings
            {
                MaxQueues = 3,
                MaxIdempotencyKeys = 5,
                StateHighWaterPages = 60,
                DefaultKeepMs = 2_000,
                IdempotencyWindowMs = 5_000,
            };
            RunCase run = RunCase.Draw(seed, plan) with { Workload = new Workload(1, 8, 5, 10, 20) { Settings = settings } };
            using SeedRun prepared = run.Prepare();
            RunVerdict verdict = RunVerdict.Of(prepared);
            Assert.False(verdict.Failed, verdict.Failed ? $"{verdict.Headline}\n{verdict.Describe()}" : "");
            rejections.UnionWith(
                prepared.History.Operations.Where(call => call.Rejection is not null).Select(call => call.Rejection!)
            );
        }

        Assert.Superset(
            new HashSet<string> { "Overloaded", "StateFull", "TooManyQueues", "IdempotencyFull", "ReadUndecided" },
            rejections
        );
    }

    [Fact]
    public void LimitsAreGeneratedAndRoundTripThroughText()
    {
        List<RunCase> runs = [.. Enumerable.Range(1, 80).Select(seed => RunCase.Draw((ulong)seed))];
        Assert.Contains(runs, run => run.Plan.MaxPendingRequests < 100);
        Assert.Contains(runs, run => run.Plan.MaxPendingBytes < 1_000_000);
        Assert.Contains(runs, run => run.Plan.MaxLeaseWaiters < 100);
        Assert.Contains(runs, run => run.Plan.MaxOpenReads < 100);
        Assert.Contains(runs, run => run.Plan.MaxQueuedBytes < 10_000_000);
        Assert.Contains(runs, run => run.Workload.Settings.StateHighWaterPages > 0);
        Assert.Contains(runs, run => run.Workload.Settings.MaxIdempotencyKeys < 100);
        Assert.Contains(runs, run => run.Workload.Settings.MaxQueues < 5);
        foreach (RunCase run in runs)
        {
            RunCase read = RunCase.Parse(run.ToText());
            Assert.Equal(
                (run.Plan.MaxPendingBytes, run.Plan.MaxLeaseWaiters, run.Plan.MaxOpenReads),
                (read.Plan.MaxPendingBytes, read.Plan.MaxLeaseWaiters, read.Plan.MaxOpenReads)
            );
            Assert.Equal(run.Workload.Settings, read.Workload.Settings);
        }
    }

    /// <summary>
    /// A waiting read whose client disconnected counts against <c>MaxOpenReads</c> until its wait ends. The drain (the final
    /// phase of a run, which finishes all jobs) must therefore retry reads that are rejected.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Category", "Long")]
    public void AbandonedReadsDoNotBlockTheDrain(ulong seed)
    {
        RunCase generated = RunCase.Draw(seed);
        SeedPlan plan = generated.Plan with
        {
            Nodes = 3,
            Shards = 1,
            DurationMs = 3_000,
            MaxOpenReads = 1,
            HealsMajorityFirst = false,
            SkewedClocks = [1],
            NetworkConditions = new NetworkConditions(),
        };
        FaultEvent[] cuts =
        [
            .. Enumerable
                .Range(1, 3)
                .Select(number => new FaultEvent(2_990, FaultKind.CutClients, FaultTarget.Node(number), DurationMs: 10, Salt: 1)),
        ];
        using var run = new SeedRun(seed, plan, new FaultSchedule(cuts), new Workload(1, 7, 2, 5, 0));
        run.Run();
        Assert.Empty(run.Findings.All);
    }
}
