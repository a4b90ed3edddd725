using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Simulation;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests schedules and an operator's remedies on a node whose disk is full.</summary>
public sealed class FullDiskTests : IDisposable
{
    private readonly SimulatedCluster _cluster = new(1, 1, seed: 43);
    private readonly SimulatedNode _node;

    public FullDiskTests()
    {
        _cluster.StartAll();
        _node = _cluster.AwaitLeader();
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void AScheduleLeavesTheReserveAloneAndCatchesUpAfterwards()
    {
        using var body = new PooledBuffer();
        new PlainSchedule { EveryMs = 1_000, Missed = MissedChoice.All }.Write(new MessagePackWriter(body), "s"u8);
        AssertApplied(CommandType.PutSchedule, body);
        Fill();
        _cluster.RunFor(JobLimits.KnownScheduleTimes * 1_000);
        Assert.True(_node.Node!.Status().IsDiskFull);
        long index = _node.Node.Status().Shards[0].AppliedIndex.Value;
        _cluster.RunFor(20_000);
        Assert.InRange(_node.Node.Status().Shards[0].AppliedIndex.Value - index, 0, 5);

        _node.Disk.CapacityBytes = long.MaxValue;
        _cluster.RunFor(10_000);

        CommandOutcome lease = _cluster.Await(_cluster.LeaseAsync(_node, "a", 1_000, waitMs: 0), "all jobs");
        Assert.True(CommandResultReader.TryRead(lease.Result.Span, out CommandResultReader result));
        Assert.True(result.Body.TryOpenRows(out int count));
        List<long> fired = [];
        while (fired.Count < count && GrantView.TryRead(ref result.Body, out GrantView grant))
            fired.Add(grant.Job.ScheduledForMs!.Value);
        Assert.True(count >= 45, $"only {count} runs created a job");
        Assert.Equal(Enumerable.Range(0, count).Select(i => fired[0] + (i * 1_000L)), fired);
    }

    [Fact]
    public void AQueueCanBeCappedPausedResumedPurgedAndDeleted()
    {
        Fill();
        using var body = new PooledBuffer();
        using var settings = new PooledBuffer();
        new ModelMap { ["maxJobs"] = 1L }.Write(new MessagePackWriter(settings));
        PutQueueCommand.Write(new MessagePackWriter(body), default, "big"u8, replaceAll: false, settings.WrittenSpan);
        AssertApplied(CommandType.PutQueue, body);
        foreach (CommandType type in new[] { CommandType.Pause, CommandType.Resume, CommandType.Purge })
        {
            QueueCommand.Write(new MessagePackWriter(body), default, "big"u8);
            AssertApplied(type, body);
        }

        DeleteQueueCommand.Write(new MessagePackWriter(body), default, "big"u8, force: true);
        AssertApplied(CommandType.DeleteQueue, body);
    }

    private void Fill()
    {
        _node.Disk.CapacityBytes = _node.Disk.UsedBytes;
        string payload = new('x', 5_000);
        for (int i = 0; _cluster.Enqueue(_node, "big", payload).Reason != NotAppliedReason.DiskFull; i++)
            Assert.True(i < 5_000, "the log must eventually need another segment");
    }

    private void AssertApplied(CommandType type, PooledBuffer body)
    {
        CommandOutcome outcome = _cluster.Await(_node.Node!.SubmitAsync(default, type, body.WrittenSpan), $"{type}");
        Assert.Equal((type, OutcomeKind.Applied, ResultCode.Ok), (type, outcome.Kind, outcome.Code));
        body.Clear();
    }
}
