namespace RaftQueue.Simulation.Tests;

public sealed class WorkloadTests
{
    private const long DurationMs = 20_000;

    [Fact]
    public void ASeedAlwaysGeneratesTheSameSteps()
    {
        IReadOnlyList<ClientStep> generated = Draw(7).Steps(DurationMs, new RandomStreams(7));
        Assert.Equal(generated, Draw(7).Steps(DurationMs, new RandomStreams(7)));
        Assert.NotEqual(generated, Draw(7).Steps(DurationMs, new RandomStreams(8)));
        Assert.Equal(generated.Count, generated.Select(step => step.Number).Distinct().Count());
    }

    [Fact]
    public void EveryKindOfStepIsGenerated()
    {
        Workload workload = Draw(7) with
        {
            Burst = Burst.Draw(new RandomStreams(7).Open("burst")),
            Operates = true,
            HasSchedules = true,
            HasLongJobs = true,
            HasOrderedWork = true,
        };
        IEnumerable<StepKind> generated = workload.Steps(600_000, new RandomStreams(7)).Select(step => step.Kind).Distinct();
        Assert.Equal(Enum.GetValues<StepKind>().Order(), generated.Order());
    }

    [Fact]
    public void OmittingStepsDoesNotChangeTheOthers()
    {
        Workload generated = Draw(7);
        IReadOnlyList<ClientStep> all = generated.Steps(DurationMs, new RandomStreams(7));
        int[] omitted = [all[0].Number, all[2].Number];
        Assert.Equal(
            all.Where(step => !omitted.Contains(step.Number)),
            (generated with { LeftOut = omitted }).Steps(DurationMs, new RandomStreams(7))
        );
    }

    private static Workload Draw(ulong seed)
    {
        var streams = new RandomStreams(seed);
        return SeedPlan.Draw(streams).DrawWorkload(streams);
    }
}
