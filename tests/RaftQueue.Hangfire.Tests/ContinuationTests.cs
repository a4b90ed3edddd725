using RaftQueue.Client;
using RaftQueue.Client.Administration;
using QueueName = RaftQueue.Jobs.QueueName;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Tests a chain of continuations whose first job has failed, with operations that only RaftQueue has.</summary>
[Collection(HangfireCollection.Name)]
public sealed class ContinuationTests(Cluster cluster)
{
    private readonly string _even = NewQueueIn(shard: 0);
    private readonly string _odd = NewQueueIn(shard: 1);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public async Task ABulkRetryOrRedriveRunsTheChainInOrder(bool isRedrive)
    {
        await using App app = await App.StartAsync(cluster.Options, _even, _odd);
        var run = new ScenarioRun(app);
        string[] chain = await run.FailedChainAsync(3, _even, _odd);
        run.Trace.Gate.SetResult();
        foreach (string queue in (string[])[_odd, _even])
        {
            _ = isRedrive
                ? await cluster.Admin.Administration.RedriveQueueAsync(queue)
                : await cluster.Admin.Administration.ChangeJobsAsync(new JobFilter { Queue = queue }, BulkAction.Retry);
        }

        Assert.Equal("ran, ran, 0, 1, 2, cleanup", await run.AfterAsync(chain[^1]));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task RemovingOnlyTheFailedJobDeletesTheStepsAndRunsTheCleanup()
    {
        await using App app = await App.StartAsync(cluster.Options, _even, _odd);
        var run = new ScenarioRun(app);
        string[] chain = await run.FailedChainAsync(3, _even, _odd);
        Assert.Equal("ran", run.Trace.ToString());
        await cluster.Admin.Administration.ChangeJobsAsync(
            new JobFilter { Queue = _even, Type = "Jobs.FailWithoutRetry" },
            BulkAction.Delete
        );
        Assert.Equal("ran, cleanup", await run.AfterAsync(chain[^1]));
        Assert.All(chain[1..^1], id => Assert.Equal("Deleted", app.StateOf(id)));
    }

    [Fact]
    public async Task DeletingTheFailedJobLeavesNoDeadJobs()
    {
        await using App app = await App.StartAsync(cluster.Options, _even, _odd);
        string[] chain = await new ScenarioRun(app).FailedChainAsync(3, _even, _odd);
        Assert.True(app.Client.Delete(chain[0]));
        foreach (string id in chain[1..^1])
            Assert.Equal(JobState.Cancelled, (await cluster.Admin.GetJobAsync(id))!.State);
    }

    [Theory]
    [InlineData(TokenRole.Enqueue)]
    [InlineData(TokenRole.Read)]
    [Trait("Category", "Long")]
    public async Task AWorkerThatMayNotReadTheParentWaitsForItsSuccess(TokenRole role)
    {
        await using App app = await App.StartAsync(cluster.Options, _even);
        await using App worker = await App.StartAsync(
            await cluster.WithTokenAsync(new(_odd, [TokenRole.Work, role], [_odd])),
            _odd
        );
        var run = new ScenarioRun(app);
        string[] chain = await run.FailedChainAsync(0, _even, _odd);
        Assert.Contains("role read", (await cluster.Admin.GetJobAsync(chain[^1]))!.Attempts[0].Reason, StringComparison.Ordinal);
        run.Trace.Gate.SetResult();
        app.Client.Requeue(chain[0]);
        Assert.Equal("ran, ran, cleanup", await run.AfterAsync(chain[^1]));
    }

    internal static string NewQueueIn(int shard) =>
        Enumerable
            .Repeat(Guid.NewGuid(), 1000)
            .Select((guid, i) => $"{guid:N}-{i}")
            .First(name => QueueName.ShardOf(Encoding.UTF8.GetBytes(name), shards: 2).Value == shard);
}
