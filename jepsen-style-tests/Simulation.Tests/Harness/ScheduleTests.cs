using RaftQueue.Nemesis;
using RaftQueue.Partition;

namespace RaftQueue.Harness.Tests;

/// <summary>Tests generating, formatting, parsing and shrinking fault schedules.</summary>
public sealed class ScheduleTests
{
    private static readonly FaultKind[] Kinds = [.. Enum.GetValues<FaultKind>().Except([FaultKind.Stop])];

    [Fact]
    public void AScheduleRoundTripsThroughText()
    {
        for (int seed = 0; seed < 100; seed++)
        {
            Schedule generated = Draw(seed);
            Assert.Equal(Kinds, generated.Faults.Select(fault => fault.Kind).Distinct().Order());
            Assert.Equal(generated.Faults, Schedule.Parse(generated.ToString()).Faults);
            Assert.Equal(generated.Faults, Options.Parse(["--nodes", "5", "--schedule", generated.ToString()]).Schedule!.Faults);
        }
    }

    [Fact]
    public void TheTextFormatIsHumanReadable()
    {
        const string Text =
            "after 1s cut leader for 3.2s; after 0.3s one-way to 2 for 1s; after 2s one-way from leader for 1s; "
            + "after 4s ring for 0.005s; after 1s stop followers for 2s; after 1s pause worker-2 for 2s";
        Fault[] faults =
        [
            new(FaultKind.Cut, FaultTarget.Leader, IsDeaf: false, AfterMs: 1_000, DurationMs: 3_200),
            new(FaultKind.OneWay, new(TargetRole.Node, 2), IsDeaf: true, AfterMs: 300, DurationMs: 1_000),
            new(FaultKind.OneWay, FaultTarget.Leader, IsDeaf: false, AfterMs: 2_000, DurationMs: 1_000),
            new(FaultKind.Ring, FaultTarget.Leader, IsDeaf: false, AfterMs: 4_000, DurationMs: 5),
            new(FaultKind.Stop, new(TargetRole.Followers), IsDeaf: false, AfterMs: 1_000, DurationMs: 2_000),
            new(FaultKind.Pause, new(TargetRole.Worker, 2), IsDeaf: false, AfterMs: 1_000, DurationMs: 2_000),
        ];
        Assert.Equal(Text, new Schedule(faults).ToString());
        Assert.Equal(faults, Schedule.Parse(Text).Faults);
    }

    [Theory]
    [InlineData("")]
    [InlineData("kill 3")]
    [InlineData("after 1s kill 0 for 1s")]
    [InlineData("after 1s kill 4 for 1s")]
    [InlineData("after 1s ring for 1s")]
    [InlineData("after 1s cut nodes for 1s")]
    [InlineData("after 1s kill worker-1 for 1s")]
    [InlineData("after 1s one-way 2 for 1s")]
    [InlineData("after 1 kill 2 for 1s")]
    [InlineData("after 1s kill 2 for 1s;")]
    public void SchedulesThatAreInvalidForThreeNodesAreRejected(string schedule) =>
        Assert.Throws<FormatException>(() => Options.Parse(["--schedule", schedule]));

    [Fact]
    public void AMutantBuildReplacesTheProgramThatTheScriptPasses() =>
        Assert.Equal("mutant", Path.GetFileName(Options.Parse(["--program", "release", "--program", "mutant"]).Program));

    /// <summary>If a failure needs two of many faults, shrinking leaves exactly those two after a few runs.</summary>
    [Fact]
    public void ShrinkingKeepsOnlyTheFaultsThatTheFailureNeeds()
    {
        Schedule generated = Draw(seed: 1);
        Fault[] needed = [generated.Faults[2], generated.Faults[^4]];
        int runs = 0;
        Schedule shortest = generated.Shortest(shorter =>
        {
            runs++;
            return needed.All(shorter.Faults.Contains);
        });
        Assert.Equal(needed, shortest.Faults);
        Assert.InRange(runs, 1, 40);
    }

    [Fact]
    public void ShrinkingKeepsOneFaultIfAnyFaultSuffices()
    {
        int runs = 0;
        Schedule shortest = Draw(seed: 1).Shortest(_ => ++runs > 0);
        Assert.Single(shortest.Faults);
        Assert.InRange(runs, 1, 6);
    }

    /// <summary>
    /// A run that passes by chance, or is skipped for lack of time, must not replace the last schedule that was seen to fail.
    /// </summary>
    [Fact]
    public void ShrinkingReturnsTheLastScheduleThatFailed()
    {
        Schedule generated = Draw(seed: 1);
        var failed = new List<Schedule> { generated };
        int runs = 0;
        Schedule shortest = generated.Shortest(shorter =>
        {
            if (++runs is not (3 or 5))
                return false;
            failed.Add(shorter);
            return true;
        });
        Assert.Equal(3, failed.Count);
        Assert.Same(failed[^1], shortest);
    }

    private static Schedule Draw(int seed) => Options.Parse(["--nodes", "5", "--seed", $"{seed}"]).DrawSchedule();
}
