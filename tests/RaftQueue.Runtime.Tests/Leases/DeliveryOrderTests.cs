using RaftQueue.Simulation;
using static RaftQueue.Simulation.WaitingCase;

namespace RaftQueue.Runtime.Tests;

/// <summary>A worker gets its jobs in the same order from four shards as from one, even if the jobs are long.</summary>
public sealed class DeliveryOrderTests
{
    private static readonly NamedLimit[] Customers = [.. Enumerable.Repeat(new NamedLimit(5, null), 8)];

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1, false)]
    [InlineData(5, true)]
    public void CustomersAreServedInTurn(int slots, bool hasGroups)
    {
        JobKind[] kinds = [.. Enumerable.Range(0, 8).Select(customer => new JobKind(0, 0, [customer]))];
        Assert.Equal(Enumerable.Range(0, 80).Select(job => job % 8), KindsStarted(kinds, [0], slots, hasGroups));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(9, 0)]
    [InlineData(0, 1)]
    public void LimitedJobsPrecedeALowerPriorityAndALaterQueue(int priority, int backlogQueue)
    {
        JobKind[] kinds = [new(backlogQueue, 0, []), new(0, priority, [0, 1, 2])];
        Assert.Equal(Enumerable.Repeat(1, 80), KindsStarted(kinds, [0, 1], slots: 1, hasGroups: false));
    }

    private static int[] KindsStarted(JobKind[] kinds, int[] queues, int slots, bool hasGroups)
    {
        var worker = new Worker(queues, slots, WaitMs: 0, PauseMs: 100, CarriesAcks: true);
        using var run = new WaitingRun(new WaitingCase(1, Shards: 4, MaxJobMs: 9_000, Customers, kinds, [worker], hasGroups));
        run.Execute();
        return [.. run.Started.Select(start => start.Kind).Take(80)];
    }
}
