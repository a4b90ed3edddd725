using RaftQueue.Nemesis;

namespace RaftQueue.Failover.Tests;

/// <summary>Tests generating, replaying and shrinking the scenarios of the failover suite, without running them.</summary>
public sealed class ScenarioTests
{
    [Fact]
    public void TheReplayOptionsReproduceAScenario()
    {
        for (int seed = 0; seed < 50; seed++)
        {
            Scenario generated = Generate(seed);
            Assert.Equal(generated.ToString(), Generate(seed).ToString());
            Assert.Equal(Enum.GetValues<ActivityKind>(), generated.Workload.Select(activity => activity.Kind).Distinct());
            var replay = Options.Parse(["--workload", generated.WorkloadText, "--schedule", generated.Schedule.ToString()]);
            Assert.Equal(generated.Workload, replay.Workload);
            Assert.Equal(generated.Schedule.Faults, replay.Schedule!.Faults);
        }
    }

    [Theory]
    [InlineData("--workload", "changes")]
    [InlineData("--workload", "0 changes")]
    [InlineData("--workload", "3 parcels")]
    [InlineData("--schedule", "after 1s cut leader for 1s")]
    [InlineData("--schedule", "after 1s kill worker-3 for 1s")]
    [InlineData("--language", "cobol")]
    public void InvalidOptionsAreRejected(string name, string value) =>
        Assert.Throws<FormatException>(() => Options.Parse([name, value]));

    [Fact]
    public void ShrinkingKeepsOnlyTheActivityAndTheFaultThatTheFailureNeeds()
    {
        Scenario? smallest = Shrink(scenario =>
            scenario.Workload.Any(activity => activity is { Kind: ActivityKind.Changes, Jobs: > 1 })
            && scenario.Schedule.Faults.Any(fault => fault.Target.Role == TargetRole.Worker)
                ? ["order"]
                : []
        );
        Assert.Equal("2 changes", smallest!.WorkloadText);
        Assert.Equal(TargetRole.Worker, Assert.Single(smallest.Schedule.Faults).Target.Role);
    }

    [Fact]
    public void ShrinkingIgnoresCandidatesThatBreakOnlyAnotherPromise()
    {
        Scenario? smallest = Shrink(scenario => scenario.Schedule.Faults.Count >= 3 ? ["loss", "order"] : ["order"]);
        Assert.Equal(3, smallest!.Schedule.Faults.Count);
    }

    [Fact]
    public void ABugOfTheSuiteIsNotShrunk()
    {
        int runs = 0;
        var failure = Assert.Throws<InvalidOperationException>(() =>
            Shrink(_ => throw new KeyNotFoundException($"run {++runs}"))
        );
        Assert.Equal("run 1", failure.InnerException!.Message);
    }

    private static Scenario Generate(int seed) =>
        ScenarioProperty.FindFailure(Scenario.Generate(seconds: 60), seed, _ => ["any"], mayShrink: () => false)!;

    private static Scenario? Shrink(Func<Scenario, IReadOnlyList<string>> run) =>
        ScenarioProperty.FindFailure(Scenario.Generate(seconds: 60), seed: 1, run, mayShrink: () => true);
}
