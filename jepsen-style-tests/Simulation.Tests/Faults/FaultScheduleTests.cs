namespace RaftQueue.Simulation.Tests;

public sealed class FaultScheduleTests
{
    [Fact]
    public void AScheduleRoundTripsThroughText()
    {
        for (ulong seed = 1; seed <= 50; seed++)
        {
            FaultSchedule generated = Draw(seed);
            Assert.Equal(generated.Events, FaultSchedule.Parse(generated.ToString()).Events);
        }
    }

    [Fact]
    public void ASeedAlwaysGeneratesTheSameFaultsInTimeOrder()
    {
        FaultSchedule generated = Draw(7);
        Assert.NotEmpty(generated.Events);
        Assert.Equal(generated.Events, Draw(7).Events);
        Assert.Equal(generated.Events.Select(fault => fault.AtMs).Order(), generated.Events.Select(fault => fault.AtMs));
    }

    [Fact]
    public void WithoutOmitsTheGivenFaults()
    {
        FaultSchedule generated = Draw(7);
        FaultSchedule rest = generated.Without(new HashSet<int> { 0, 2 });
        Assert.Equal(generated.Events.Count - 2, rest.Events.Count);
        Assert.Equal(generated.Events[1], rest.Events[0]);
        Assert.Equal(generated.Events[3], rest.Events[1]);
    }

    private static FaultSchedule Draw(ulong seed)
    {
        var streams = new RandomStreams(seed);
        return FaultSchedule.Draw(SeedPlan.Draw(streams), streams);
    }
}
