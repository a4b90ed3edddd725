using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

public sealed class GroupCycleTests
{
    private readonly JobModel _model = new(new ReplicatedSettings { Shards = 1 });

    public GroupCycleTests()
    {
        _model.Begin(1_000);
        _model.Enqueue("orders", false, [new PlainJob { Group = "g" }], key: null);
    }

    [Fact]
    public void UnrelatedJobsAreExemptOnlyIfTheyWaitForEachOther()
    {
        _model.Enqueue("invoices", false, [new PlainJob { Group = "g" }], key: null);
        Wait("orders", "invoices");
        Assert.Null(GroupCycles.Find(_model.Jobs));
        Wait("invoices", "orders");
        Assert.Equal(Exemption.GroupCycle, GroupCycles.Find(_model.Jobs)?.Exemption);
    }

    [Fact]
    public void AnAncestorIsExemptOnlyIfTheConcurrencyWasLowered()
    {
        Wait("orders", "invoices");
        SetConcurrency(2);
        Wait("invoices", "orders", delayMs: 500);
        SetConcurrency(1);
        _model.Begin(2_000);
        _model.Lease(["orders"], 1, null, "worker", 0, key: null);
        Assert.Equal(Exemption.LoweredGroupConcurrency, GroupCycles.Find(_model.Jobs)?.Exemption);

        _model.Queue("orders")!.FormerGroupConcurrency.Clear();
        Assert.Throws<PropertyViolatedException>(() => GroupCycles.Find(_model.Jobs));
    }

    private void SetConcurrency(long slots) =>
        _model.PutQueue("orders", false, new SettingsPatch { Limits = [("groupConcurrency", slots)] }.ToMap());

    private void Wait(string queue, string childQueue, long? delayMs = null)
    {
        _model.Lease([queue], 1, null, "worker", 0, key: null);
        ModelJob job = _model.Jobs.Single(one => one.State == JobState.Leased);
        var item = new ModelItem(new LeaseToken(new JobId(job.Sequence, default, 1), job.Fence))
        {
            FollowUps = [new(childQueue, new PlainJob { Group = "g", DelayMs = delayMs })],
            DependsOn = [new Dependency { EarlierJob = 0 }],
        };
        using var verdicts = new ApplyOutput { OverfullVerdicts = { false } };
        _model.Space.Add(verdicts);
        _model.Release([item]);
    }
}
