namespace RaftQueue.Simulation.Tests;

/// <summary>Tests that the simulated clients reach the cases that P12 makes promises about.</summary>
public sealed class ScheduleSeedTests
{
    private static readonly string[] Cases =
    [
        "schedules created just after their start",
        "last occurrences before an end",
        "monthly occurrences",
        "ends extended before they had passed",
        "ends extended after they had passed",
        "conditions on a tag that held",
        "conditions on a tag that failed",
        "conditions on absence that failed",
        "conditions on existence that failed",
        "backfills Ok",
        "backfills VersionMismatch",
    ];

    [Fact]
    [Trait("Category", "Long")]
    public void RunsWithSchedulesReachEveryCase()
    {
        var totals = new RunTotals();
        for (ulong seed = 1; seed <= 20 && Cases.Any(one => totals.Tally.Steered[one] == 0); seed++)
        {
            SeedPlan plan = SeedPlan.Draw(new RandomStreams(seed)) with
            {
                Shards = 1,
                DurationMs = 30_000,
                MixesReleases = false,
            };
            RunCase run = RunCase.Draw(seed, plan) with { Workload = new(1, 20, 1, 1_500, 0) { HasSchedules = true } };
            SeedOutcome outcome = SeedOutcome.Of(seed, run.Prepare);
            Assert.True(outcome.Passed, outcome.Failure);
            totals.Add(outcome);
        }

        Assert.DoesNotContain(Cases, one => totals.Tally.Steered[one] == 0);
    }
}
