using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Testing;

namespace RaftQueue.Hangfire.Tests;

[Collection(HangfireCollection.Name)]
public sealed class MonitoringTests(Cluster cluster)
{
    private readonly Trace _trace = new();

    private static IMonitoringApi Monitor => JobStorage.Current.GetMonitoringApi();

    private string Key => _trace.Key;

    [Fact]
    public async Task TheOnlyWorkerSeesItsPrefetchedJobsAsEnqueued()
    {
        RaftQueueClientOptions options = await ConnectAsync();
        string[] ids;
        await using (App producer = await App.StartAsync(options))
            ids = [.. Enumerable.Range(1, 100).Select(_ => producer.Client.Enqueue(Key, () => Probe.Look(Key)))];
        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(options))
                .AddRaftQueueHangfireServer(server => (server.Queues, server.WorkerCount) = ([Key], 1))
        );
        await _trace.WaitForAsync(ids.Length);
        Assert.Equal(
            Enumerable.Range(1, 100).Select(i => i % 20 == 0 ? $"1 running and {100 - i} enqueued" : ""),
            _trace.ToString().Split(", ")
        );
    }

    [Fact]
    public async Task ListsSpanSeveralPagesOfTheCluster()
    {
        await using App app = await App.StartAsync(await ConnectAsync());
        string first = app.Client.Schedule<Jobs>(Key, jobs => jobs.Say(Key, ""), TimeSpan.FromHours(1));
        var copy = new NewJob { Payload = (await cluster.Admin.GetJobAsync(first))!.Payload };
        await Task.WhenAll(Enumerable.Range(0, 2100).Select(_ => cluster.Admin.EnqueueAsync(Key, copy)));
        string[] ids = await cluster
            .Admin.Administration.ListJobsAsync(new() { Queue = Key })
            .Select(job => job.Id)
            .Skip(1)
            .ToArrayAsync();
        Assert.Equal((2100, 2100), (Monitor.GetStatistics().Enqueued, Monitor.EnqueuedCount(Key)));
        Assert.True(app.Client.Requeue(first));
        Assert.Equal(ids, Monitor.EnqueuedJobs(Key, 1, int.MaxValue).Select(each => each.Key));
        Assert.Equal(ids[2..4], Monitor.EnqueuedJobs(Key, 3, 2).Select(each => each.Key));
        Assert.Throws<ArgumentOutOfRangeException>(() => Monitor.EnqueuedJobs(Key, -1, 1));
    }

    [Fact]
    public async Task AJobWhoseMethodWasRemovedIsListedAndCanBeDeleted()
    {
        await using App app = await App.StartAsync(await ConnectAsync());
        var payload = JsonText.Parse(
            """{"type":"System.Console, System.Console","method":"Gone","parameterTypes":[],"arguments":[]}"""
        );
        await cluster.Admin.EnqueueAsync(Key, new NewJob { Payload = payload });
        Assert.Null(Monitor.JobDetails((await cluster.Admin.EnqueueAsync(Key, new NewJob())).Id));
        (string id, EnqueuedJobDto job) = Assert.Single(Monitor.EnqueuedJobs(Key, 0, int.MaxValue));
        Assert.Equal((true, true, "Gone"), (job.Job is null, job.LoadException is not null, job.InvocationData.Method));
        Assert.True(BackgroundJob.Delete(id));
        Assert.Equal((0, 1), (Monitor.EnqueuedJobs(Key, 0, 10).Count, Monitor.DeletedListCount()));
    }

    [Fact]
    public async Task ADeletedRunAndItsContinuationAreNeitherProcessingNorFailed()
    {
        await using App app = await App.StartAsync(await ConnectAsync(), Key);
        string id = app.Client.Enqueue<Jobs>(Key, jobs => jobs.WaitAsync(Key, null!, default));
        string child = app.Client.ContinueJobWith<Jobs>(id, Key, jobs => jobs.Say(Key, ""));
        await _trace.WaitForAsync(1);
        Assert.True(BackgroundJob.Delete(Assert.Single(Monitor.ProcessingJobs(0, int.MaxValue)).Key));
        Assert.Equal(0, Monitor.ProcessingCount());
        Assert.Contains(Monitor.DeletedJobs(0, 10), each => each.Key == id);
        // A count consists of several reads, so it can include a run that ends between them twice.
        await cluster.WaitForAsync(id, job => job.IsFinished);
        await cluster.WaitForAsync(child, job => job.IsFinished);
        StatisticsDto statistics = Monitor.GetStatistics();
        Assert.Equal((2, 2, 0, 1), (Monitor.DeletedListCount(), statistics.Deleted, statistics.Failed, statistics.Servers));
        Assert.Equal(["Deleted", "Processing", "Enqueued"], Monitor.JobDetails(id).History.Select(each => each.StateName));
    }

    [Fact]
    public async Task MissingPermissionsAreAnErrorInsteadOfAnEmptyList()
    {
        await using App app = await App.StartAsync(await ConnectAsync(payloads: false));
        new BackgroundJobClient(new RaftQueueStorage(cluster.Admin)).Schedule<Jobs>(
            Key,
            jobs => jobs.Say(Key, ""),
            TimeSpan.FromHours(1)
        );
        Assert.Contains(
            "payloads",
            Assert.Throws<InvalidOperationException>(() => Monitor.ScheduledJobs(0, 1)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ARecurringJobIsListedOnlyOnceItHasFired()
    {
        var time = new FakeTimeProvider(new DateTimeOffset(2030, 1, 1, 0, 30, 0, TimeSpan.Zero));
        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire((provider, config) => config.UseRaftQueueStorage(provider))
                .AddRaftQueueHangfireServer()
                .AddSingleton<TimeProvider>(time)
                .AddTestQueue()
        );
        RecurringJob.AddOrUpdate<Jobs>("hourly", jobs => jobs.Say(Key, "hourly"), Cron.Hourly());
        Assert.Equal((0, 0), (Monitor.ScheduledCount(), Monitor.EnqueuedCount("default")));
        Assert.Empty(Monitor.Servers());
        time.Advance(TimeSpan.FromMinutes(30));
        await Eventually.TrueAsync(() => Monitor.EnqueuedCount("default") == 1);
        await app.Services.GetRequiredService<TestQueue>().RunDueJobsAsync();
        Assert.Equal(
            "\"hourly\"",
            Monitor.JobDetails(Assert.Single(Monitor.SucceededJobs(0, 10)).Key).Properties["RecurringJobId"]
        );
    }

    [Fact]
    public async Task ServersAreListedWhileIdleOrBusy()
    {
        RaftQueueClientOptions options = await ConnectAsync();
        using var elsewhere = new RaftQueueClient(options);
        await cluster.Admin.EnqueueAsync(Key, new NewJob());
        await elsewhere.Leases.LeaseAsync(new([Key]) { Worker = "not-hangfire" });
        Assert.Empty(SeenElsewhere());
        await using App app = await App.StartAsync(services =>
            services
                .AddHangfire(config => config.UseRaftQueueStorage(options))
                .AddRaftQueueHangfireServer(server => (server.Queues, server.WorkerCount) = ([Key], 1))
        );
        await Eventually.TrueAsync(() => SeenElsewhere().Count == 1);
        ServerDto own = Assert.Single(Monitor.Servers());
        Assert.Equal((1, Key), (own.WorkersCount, Assert.Single(own.Queues)));
        app.Client.Enqueue<Jobs>(Key, jobs => jobs.WaitAsync(Key, null!, default));
        await _trace.WaitForAsync(1);
        ServerDto busy = Assert.Single(SeenElsewhere());
        Assert.Equal((own.Name, Key), (busy.Name, Assert.Single(busy.Queues)));
        Assert.Equal(own.Name, Assert.Single(Monitor.ProcessingJobs(0, 10)).Value.ServerId);
        await app.Services.GetRequiredService<IHost>().StopAsync();
        await Eventually.TrueAsync(() => Monitor.Servers().Count == 0);

        IList<ServerDto> SeenElsewhere() => new RaftQueueStorage(elsewhere).GetMonitoringApi().Servers();
    }

    [Theory]
    [InlineData("")]
    [InlineData(" ")]
    [InlineData("..")]
    [InlineData("bulk")]
    [InlineData("123")]
    public async Task AMalformedIdNamesNoJob(string id)
    {
        await using App app = await App.StartAsync(cluster.Options);
        Assert.False(app.Client.Delete(id));
        Assert.Null(Monitor.JobDetails(id));
    }

    /// <summary>The token hides the queues of other tests.</summary>
    private Task<RaftQueueClientOptions> ConnectAsync(bool payloads = true) =>
        cluster.WithTokenAsync(
            new NewToken(Key, [TokenRole.Read, TokenRole.Enqueue, TokenRole.Work, TokenRole.Operate], [Key, "hangfire:*"])
            {
                Payloads = payloads,
            }
        );

    public static class Probe
    {
        /// <summary>Most runs do nothing, so that the worker prefetches.</summary>
        public static void Look(string key) =>
            Trace
                .Of(key)
                .Add(
                    Trace.Of(key).Count % 20 == 19
                        ? $"{Monitor.ProcessingCount()} running and {Monitor.EnqueuedCount(key)} enqueued"
                        : ""
                );
    }
}
