using System.Runtime.InteropServices;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Bulk;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.LongJobs;

/// <summary>Waiting releases and external jobs in combination with groups, unique keys and listings.</summary>
public sealed class GroupAndKeyTests : IDisposable
{
    private static readonly string Queue = BulkShard.QueueOf(0, "work");

    private readonly Shard _shard = BulkShard.Create(jobsPerEntry: 10);
    private readonly JobId _event;

    public GroupAndKeyTests() => _event = _shard.Enqueue(Queue, new PlainJob { IsExternal = true })[0];

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobThatWasLeasedEarlyKeepsItsGroupSlotWhileItWaits()
    {
        _shard.Enqueue(Queue, new PlainJob { Group = "g", DelayMs = 500 });
        WaitForEvent(Assert.Single(_shard.Lease(Queue, pullAheadMs: 1_000)));
        _shard.Enqueue(Queue, new PlainJob { Group = "g" });
        Assert.Empty(_shard.Lease(Queue));
    }

    [Fact]
    public void TheModelLetsAJobThatWaitedContinueFirstAfterItWasPostponed()
    {
        var model = new JobModel(new ReplicatedSettings());
        GroupWatch.Attach(model, Assert.Fail);
        model.Begin(1_000);
        model.Enqueue(Queue, false, [new PlainJob { IsExternal = true }, new PlainJob { Group = "g" }], key: null);
        model.Lease([Queue], 1, null, "worker", 0, key: null);
        JobId job = _shard.Enqueue(Queue, new PlainJob { Group = "g" })[0];
        LeaseToken token = Assert.Single(_shard.Lease(Queue));
        model.Release([new ModelItem(token) { DependsOn = [Bodies.DependencyOn(_event)], RunsAfterFailure = true }]);
        model.Enqueue(Queue, false, [new PlainJob { Group = "g" }], key: null);
        model.Cancel(_event.Sequence, ifVersion: null);
        model.Begin(1_100);
        model.Change(job.Sequence, ifVersion: null, ChangedFields.Schedule, new PlainJob { DelayMs = 500 });
        Assert.Equal(JobState.Scheduled, model.Find(job.Sequence)!.State);

        model.Begin(2_000);
        model.Lease([Queue], 2, null, "worker", 0, key: null);

        Assert.Equal(job.Sequence, Assert.Single(model.Jobs, one => one.State == JobState.Leased).Sequence);
    }

    [Fact]
    public void AListingOfAGroupContainsAWaitingJobOnce()
    {
        JobId job = _shard.Enqueue(Queue, new PlainJob { Group = "g" })[0];
        WaitForEvent(Assert.Single(_shard.Lease(Queue)));
        using var found = new PooledBuffer();
        JobFilter filter = new ModelFilter { Queue = Queue, Group = "g" }.Encoded();
        Assert.Equal(0, _shard.Store.FindJobs(filter, default, new ListedJob(long.MaxValue, ulong.MaxValue, 0), 0, found));
        Assert.Equal(job.Sequence, Assert.Single(MemoryMarshal.Cast<byte, ListedJob>(found.WrittenSpan).ToArray()).Sequence);
    }

    [Fact]
    public void AJobThatWaitsForAnotherWithBothFailurePoliciesIsListedOnceAmongItsDependents()
    {
        JobId job = _shard.Enqueue(Queue, new PlainJob())[0];
        WaitForEvent(Assert.Single(_shard.Lease(Queue)), runsAfterFailure: true);
        _shard.Run(CommandType.Complete, ItemBodies.Complete(_event, error: "declined"));
        WaitForEvent(Assert.Single(_shard.Lease(Queue)), runsAfterFailure: false);
        Assert.Equal($"{job.Sequence}", _shard.Replica.Snapshot(_event)!.Dependents);
    }

    [Fact]
    public void AnExternalJobDoesNotReplaceThePayloadOfAJobThatWorkersLease()
    {
        var ordinary = new PlainJob
        {
            Payload = "1",
            Key = "k",
            OnConflict = ConflictChoice.Replace,
        };
        JobId job = _shard.Enqueue(Queue, ordinary)[0];
        string result = _shard.Run(
            CommandType.Enqueue,
            Bodies.Enqueue(Queue, false, [ordinary with { Payload = "2", IsExternal = true }])
        );
        Assert.StartsWith("UniqueConflict", result, StringComparison.Ordinal);
        Assert.Equal("1", _shard.Replica.Snapshot(job)!.Payload);
    }

    private void WaitForEvent(LeaseToken token, bool runsAfterFailure = false)
    {
        var item = new ModelItem(token) { DependsOn = [Bodies.DependencyOn(_event)], RunsAfterFailure = runsAfterFailure };
        Assert.EndsWith(
            "  Ok",
            _shard.Run(CommandType.Release, ItemBodies.Of(CommandType.Release, [item])),
            StringComparison.Ordinal
        );
    }
}
