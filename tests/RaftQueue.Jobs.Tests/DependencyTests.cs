using System.Text;
using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Commands;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests;

/// <summary>Tests jobs that start only after other jobs have finished.</summary>
public sealed class DependencyTests : IDisposable
{
    private readonly Shard _shard = new();

    public void Dispose() => _shard.Dispose();

    [Fact]
    public void AJobStartsWhenAllItDependsOnHaveSucceeded()
    {
        List<JobId> first = _shard.Enqueue("a", new PlainJob(), new PlainJob());
        JobId last = Enqueue("b", new JobOptions(), first[0], first[1], first[1])[0];
        Assert.Equal((JobState.Blocked, JobReason.Dependency), StateOf(last));
        Ack(_shard.Lease("a")[0], "1");
        Assert.Empty(_shard.Lease("b"));
        Ack(_shard.Lease("a")[0], "\"two\"");
        Assert.Equal((JobState.Ready, JobReason.None), StateOf(last));
        Assert.Single(_shard.Lease("b"));
        Assert.Equal([$"{first[0]}=1", $"{first[1]}=\"two\"", $"{first[1]}=\"two\""], Dependencies(last));
    }

    /// <summary>
    /// A dependency's result stays available even if the dependency is removed before the dependent job is leased.
    /// </summary>
    [Fact]
    public void ResultsAreKeptForDependents()
    {
        JobId first = _shard.Enqueue("a", new PlainJob { KeepMs = 0 })[0];
        JobId last = Enqueue("b", new JobOptions { DelayMs = 10_000 }, first)[0];
        JobId other = Enqueue("b", new JobOptions(), first)[0];
        Ack(_shard.Lease("a")[0], "1");
        _shard.Advance(1);
        Assert.Equal("none", _shard.Text(first));
        Assert.Equal((JobState.Scheduled, JobReason.None), StateOf(last));
        Assert.Equal([$"{first}=1"], Dependencies(other));
        Cancel(other);
        _shard.Advance(4_000_000);
        Assert.Equal("none", _shard.Text(other));
        Assert.Equal([$"{first}=1"], Dependencies(last));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void AfterACancellationADependentIsCancelledOrRuns(bool runsAfterFailure)
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        JobId last = Enqueue("b", new JobOptions { RunsAfterFailure = runsAfterFailure }, first)[0];
        JobId third = Enqueue("b", new JobOptions(), last)[0];
        Cancel(first);
        JobId late = Enqueue("b", new JobOptions { RunsAfterFailure = runsAfterFailure }, first)[0];
        (JobState, JobReason) expected = runsAfterFailure
            ? (JobState.Ready, JobReason.None)
            : (JobState.Cancelled, JobReason.Dependency);
        Assert.Equal(expected, StateOf(last));
        Assert.Equal(expected, StateOf(late));
        Assert.Equal(
            runsAfterFailure ? (JobState.Blocked, JobReason.Dependency) : (JobState.Cancelled, JobReason.Dependency),
            StateOf(third)
        );
    }

    /// <summary>
    /// When a job has died because its dependency died, and both are retried, the job must wait for the dependency again.
    /// </summary>
    [Fact]
    public void ARetriedDependentWaitsForItsRetriedDependency()
    {
        List<JobId> first = _shard.Enqueue("a", new PlainJob(), new PlainJob());
        JobId last = Enqueue("b", new JobOptions(), first[0], first[1])[0];
        Ack(_shard.Lease("a")[0], "1");
        _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease("a"), dead: true));
        Assert.Equal((JobState.Dead, JobReason.Dependency), StateOf(last));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(first[1]));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(last));
        Assert.Equal((JobState.Blocked, JobReason.Dependency), StateOf(last));
        Ack(_shard.Lease("a")[0], "2");
        Assert.Single(_shard.Lease("b"));
        Assert.Equal([$"{first[0]}=1", $"{first[1]}=2"], Dependencies(last));
    }

    /// <summary>While the retried job waits again, its previous worker can still repeat its ack successfully.</summary>
    [Fact]
    public void ARepeatedAckIsStillOkWhileARetriedJobWaits()
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        JobId last = Enqueue("b", new JobOptions { RunsAfterFailure = true }, first)[0];
        Cancel(first);
        LeaseToken token = _shard.Lease("b")[0];
        Ack(token, "2");
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(first));
        _shard.Run(CommandType.Retry, Bodies.CancelOrRetry(last));
        Assert.Equal((JobState.Blocked, JobReason.Dependency), StateOf(last));
        Assert.EndsWith("Ok", _shard.Run(CommandType.Ack, Bodies.Ack([token], "2")), StringComparison.Ordinal);
    }

    [Fact]
    public void APurgedDependencyCountsAsFailed()
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        JobId last = Enqueue("b", new JobOptions(), first)[0];
        _shard.Run(CommandType.Purge, Bodies.Operation("a"));
        _shard.Advance(1);
        Assert.Equal((JobState.Dead, JobReason.Dependency), StateOf(last));
    }

    [Fact]
    public void WaitingJobsAreListedAndPurged()
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        Enqueue("b", new JobOptions(), first);
        Enqueue("b", new JobOptions(), first);
        Assert.Equal(2, Count("b", JobState.Blocked));
        _shard.Run(CommandType.Purge, Bodies.Operation("b"));
        _shard.Advance(1);
        Assert.Equal(0, Count("b", JobState.Blocked));
        Ack(_shard.Lease("a")[0], "1");
        Assert.Empty(_shard.Lease("b"));
    }

    [Fact]
    public void AnUnknownDependencyRejectsTheWholeBatch()
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        Assert.Contains(
            "JobNotFound",
            Run("b", (new JobOptions(), [Of(first)]), (new JobOptions(), [Of(first with { Sequence = 77 })])),
            StringComparison.Ordinal
        );
        Assert.Equal(0, Count("b", JobState.Blocked));
    }

    [Fact]
    public void JobsOfABatchDependOnEarlierOnes()
    {
        Run("q", (new JobOptions(), []), (new JobOptions(), [Earlier(0)]), (new JobOptions(), [Earlier(0), Earlier(1)]));
        JobId[] ids = [.. _shard.Ids];
        Ack(_shard.Lease("q", maxJobs: 5)[0], "1");
        Assert.Equal((JobState.Ready, JobReason.None), StateOf(ids[1]));
        Assert.Equal((JobState.Blocked, JobReason.Dependency), StateOf(ids[2]));
        Assert.Contains("JobNotFound", Run("q", (new JobOptions(), [Earlier(0)])), StringComparison.Ordinal);
    }

    /// <summary>A job that is replaced or given a new due time still waits for its dependencies.</summary>
    [Fact]
    public void AChangeDoesNotEndTheWait()
    {
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        JobId last = Enqueue("b", new JobOptions { Key = "k" }, first)[0];
        _shard.Enqueue(
            "b",
            new PlainJob
            {
                Key = "k",
                OnConflict = ConflictChoice.Replace,
                Payload = "2",
            }
        );
        _shard.Run(CommandType.Change, Bodies.Change(last, ChangedFields.Schedule, new PlainJob { DelayMs = 10 }));
        Assert.Equal((JobState.Blocked, JobReason.Dependency), StateOf(last));
        Ack(_shard.Lease("a")[0], "1");
        Assert.Equal((JobState.Scheduled, JobReason.None), StateOf(last));
    }

    /// <summary>
    /// Finishing a job with many dependents is spread over several entries, and other commands are served in between.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public void ManyDependentsAreUnblockedOverSeveralEntries()
    {
        const int Many = 5_000;
        JobId first = _shard.Enqueue("a", new PlainJob())[0];
        for (int i = 0; i < Many / 1000; i++)
            Run("b", [.. Enumerable.Repeat((new JobOptions(), new[] { Of(first) }), 1000)]);
        Ack(_shard.Lease("a")[0], "1");
        Assert.InRange(Count("b", JobState.Ready), 1, JobLimits.TimersPerEntry);
        Assert.Single(_shard.Lease("b"));
        for (int i = 0; i < (Many / JobLimits.TimersPerEntry) + 1; i++)
            _shard.Advance(0);
        Assert.Equal(Many - 1, Count("b", JobState.Ready));
        Assert.False(_shard.Store.HasDueWork && _shard.Store.NextDueMs < _shard.Now);
    }

    private static Dependency Of(JobId id) =>
        new()
        {
            Sequence = id.Sequence,
            Slot = id.Slot,
            Shard = id.Shard.Value,
        };

    private static Dependency Earlier(int index) => new() { EarlierJob = index };

    [Fact]
    [Trait("Category", "Long")]
    public void DependentsThatChangeOnBothSidesOfAnUnfinishedScanAreCountedOnce()
    {
        string[] queues = ["retried", "removed", "late"];
        JobId[] parents = [.. queues.Select(queue => _shard.Enqueue($"{queue}-parent", new PlainJob())[0])];
        for (int i = 0; i < 21; i++)
            Run(queues[i % 3], [.. Enumerable.Repeat<(JobOptions, Dependency[])>((new(), [Of(parents[i % 3])]), 1000)]);
        Kill("retried-parent");
        Kill("removed-parent");
        _shard.Store.Lists.Count(new DeadDependentTally(shards: 1));
        _shard.Run(CommandType.Retry, Bodies.ForceRetry(parents[0]));
        _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("removed-parent", force: true));
        Kill("late-parent");
        Assert.Equal([("late", 7000, 0), ("removed", 7000, 7000)], _shard.Replica.CountDeadDependents());

        void Kill(string queue)
        {
            _shard.Run(CommandType.Nack, Bodies.Nack(_shard.Lease(queue), dead: true));
            while (_shard.Store.HasDueWork)
                _shard.Advance(1);
        }
    }

    private List<JobId> Enqueue(string queue, JobOptions job, params JobId[] dependsOn)
    {
        Run(queue, (job, [.. dependsOn.Select(Of)]));
        return [.. _shard.Ids];
    }

    private string Run(string queue, params (JobOptions Job, Dependency[] DependsOn)[] jobs) =>
        _shard.Run(
            CommandType.Enqueue,
            Command.Encode(
                (in MessagePackWriter writer) =>
                {
                    EnqueueCommand.WriteStart(writer, default, Encoding.UTF8.GetBytes(queue), single: false, jobs.Length);
                    foreach ((JobOptions job, Dependency[] dependsOn) in jobs)
                    {
                        byte[] list =
                            dependsOn.Length == 0
                                ? []
                                : Command.Encode(
                                    (in MessagePackWriter writer) =>
                                    {
                                        DependencyList.WriteStart(writer, dependsOn.Length, job.RunsAfterFailure);
                                        foreach (Dependency one in dependsOn)
                                            one.Write(writer);
                                    }
                                );
                        new JobSpec
                        {
                            PayloadKind = PayloadKind.Json,
                            Payload = "1"u8,
                            DelayMs = job.DelayMs,
                            UniqueKey = Encoding.UTF8.GetBytes(job.Key),
                            DependsOn = list,
                        }.Write(writer);
                    }
                }
            )
        );

    private void Ack(LeaseToken token, string result) => _shard.Run(CommandType.Ack, Bodies.Ack([token], result));

    private void Cancel(JobId id) => _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(id));

    private long Count(string queue, JobState state)
    {
        using var buffer = new PooledBuffer();
        if (!_shard.Store.TryWriteQueue(Encoding.UTF8.GetBytes(queue), new MessagePackWriter(buffer)))
            return 0;
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(QueueView.TryRead(ref reader, out QueueView view));
        return view.CountOf(state);
    }

    private (JobState State, JobReason Reason) StateOf(JobId id) => View(id, (in JobView job) => (job.State, job.Reason));

    private List<string> Dependencies(JobId id) => View(id, (in JobView job) =>
        {
            var rows = new List<string>();
            MessagePackReader reader = job.Dependencies;
            for (int i = 0; i < job.DependencyCount; i++)
            {
                Assert.True(DependencyRow.TryRead(ref reader, out DependencyRow row));
                rows.Add($"{row.Id}={(row.IsOpen ? "open" : Encoding.UTF8.GetString(row.Result))}");
            }

            return rows;
        });

    private delegate T JobSelector<out T>(in JobView job);

    private T View<T>(JobId id, JobSelector<T> selector)
    {
        using var buffer = new PooledBuffer();
        Assert.True(_shard.Store.TryWriteJob(id, withPayload: true, new MessagePackWriter(buffer)));
        var reader = new MessagePackReader(buffer.WrittenSpan);
        Assert.True(JobView.TryRead(ref reader, out JobView job));
        return selector(job);
    }

    private sealed record JobOptions
    {
        public long? DelayMs { get; init; }
        public string Key { get; init; } = "";
        public bool RunsAfterFailure { get; init; }
    }
}
