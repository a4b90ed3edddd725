using Hangfire.InMemory;
using Hangfire.Storage;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Tests Hangfire's calls under the cluster's rules for cancellations, resume states and ordered groups.</summary>
[Collection(HangfireCollection.Name)]
public sealed class ClusterRuleTests(Cluster cluster)
{
    private readonly Trace _trace = new();

    /// <summary>The key of the trace, which also serves as the name of the test's own queue.</summary>
    private string Key => _trace.Key;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ARunningJobThatAnotherProcessDeletesStaysDeleted(bool isInMemory)
    {
        using var memory = new InMemoryStorage();
        await using App app = await App.StartAsync(services =>
        {
            if (isInMemory)
                services.AddHangfire(config => config.UseStorage(memory)).AddHangfireServer(Configure);
            else
                services.AddHangfire(config => config.UseRaftQueueStorage(cluster.Options)).AddRaftQueueHangfireServer(Configure);
        });
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.ImpatientAsync(Key));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, "child"));
        await _trace.WaitForAsync(1);
        Assert.True(new BackgroundJobClient(isInMemory ? memory : new RaftQueueStorage(cluster.Admin)).Delete(id));
        _trace.Gate.SetResult();

        // The server has one worker, so the next job starts after the deleted one has ended.
        await app.WaitForAsync(app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "next")), "Succeeded");
        if (!isInMemory)
            await cluster.WaitForAsync(id, job => job.IsFinished);
        Assert.Equal(("Deleted", "Deleted", "started, next"), (app.StateOf(id), app.StateOf(child), _trace.ToString()));

        void Configure(BackgroundJobServerOptions options)
        {
            App.Configure(options, Key);
            (options.WorkerCount, options.CancellationCheckInterval) = (1, TimeSpan.FromHours(1));
        }
    }

    /// <summary>Unlike Hangfire's Delete, a cancellation leaves the continuations to the cluster.</summary>
    [Fact]
    public async Task TheContinuationOfARunningJobThatAnOperatorCancelsDoesNotRun()
    {
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.ImpatientAsync(Key));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, "child"));
        await _trace.WaitForAsync(1);
        await cluster.Admin.CancelAsync(id);
        _trace.Gate.SetResult();
        await cluster.WaitForAsync(child, job => job.IsFinished);
        Assert.Equal(("Deleted", "Deleted", "started"), (app.StateOf(id), app.StateOf(child), _trace.ToString()));
    }

    [Fact]
    public async Task AFailedJobThatHasSetAParameterStaysInItsQueueAndCanBeEdited()
    {
        await cluster.Admin.Administration.PutQueueAsync(Key, new() { DeadLetterQueue = $"{Key}-dead" });
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Resume(Key, null!));
        Assert.NotNull((await cluster.WaitForAsync(id, job => job.IsFinished)).ResumeState);
        Assert.Equal("Failed", app.StateOf(id));
        using (IStorageConnection connection = app.Storage.GetConnection())
            connection.SetJobParameter(id, "Note", "1");
        Assert.True(app.Client.Requeue(id));
        await _trace.WaitForAsync(14);
        Assert.StartsWith(string.Join(", ", Enumerable.Range(0, 14)), _trace.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "ran, ran, next")]
    [InlineData(false, "ran, next")]
    public async Task RequeueAndDeleteReleaseAHeldGroup(bool requeues, string expected)
    {
        var settings = new QueueSettings
        {
            OnDead = OnDead.Hold,
            Defaults = new() { Group = "all" },
        };
        await cluster.Admin.Administration.PutQueueAsync(Key, settings);
        await using App app = await App.StartAsync(cluster.Options, Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.FailWithoutRetry(Key));
        string next = app.Client.Enqueue<Jobs>(Key, jobs => jobs.Say(Key, "next"));
        await cluster.WaitForAsync(id, job => job.HoldsGroup);
        Assert.Equal(("Failed", "Enqueued"), (app.StateOf(id), app.StateOf(next)));
        _trace.Gate.SetResult();
        Assert.True(requeues ? app.Client.Requeue(id) : app.Client.Delete(id));
        await app.WaitForAsync(next, "Succeeded");
        Assert.Equal(expected, _trace.ToString());
    }
}
