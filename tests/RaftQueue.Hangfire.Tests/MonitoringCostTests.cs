using System.Text.Json.Nodes;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Counts the jobs and schedules that the cluster sends for the calls that health checks and gauges poll.</summary>
[Collection(HangfireCollection.Name)]
public sealed class MonitoringCostTests(Cluster cluster)
{
    [Theory]
    [InlineData("count")]
    [InlineData("page")]
    public async Task APollReadsOnlyTheJobsThatItReturns(string call)
    {
        string key = new Trace().Key;
        RaftQueueClientOptions options = await cluster.WithTokenAsync(
            new NewToken(key, [TokenRole.Read, TokenRole.Enqueue, TokenRole.Work], [key + "*"]) { Payloads = true }
        );
        await using App app = await App.StartAsync(options, key);
        List<string> succeeded = [];
        for (int i = 0; i < 15; i++)
        {
            app.Client.Enqueue<Jobs>(key + "idle", jobs => jobs.Produce(1));
            app.Client.Schedule<Jobs>(key, jobs => jobs.Produce(1), TimeSpan.FromHours(1));
            await app.WaitForAsync(app.Client.Enqueue<Jobs>(key, jobs => jobs.FailWithoutRetry(key)), "Failed");
            succeeded.Add(app.Client.Enqueue<Jobs>(key, jobs => jobs.Produce(1)));
            await app.WaitForAsync(succeeded[^1], "Succeeded");
        }

        using var listed = new ListedJobs();
        using var client = new RaftQueueClient(options with { HttpMessageHandler = listed });
        IMonitoringApi monitor = new RaftQueueStorage(client).GetMonitoringApi();
        Assert.Equal(2, monitor.Queues().Count);
        listed.Count = 0;
        if (call == "page")
        {
            Assert.Equal(succeeded[^1], Assert.Single(monitor.SucceededJobs(0, 1)).Key);
            Assert.Equal(1, listed.Count);
            return;
        }

        StatisticsDto all = monitor.GetStatistics();
        Assert.Equal((15, 15, 15, 15), (all.Enqueued, all.Scheduled, all.Failed, all.Succeeded));
        Assert.Equal((15, 15), (monitor.EnqueuedCount(key + "idle"), monitor.ScheduledCount()));
        Assert.Equal((15, 15), (monitor.FailedCount(), monitor.SucceededListCount()));
        Assert.Equal(0, listed.Count);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task StatisticsFollowAnOperatorsChangesWithoutReadingFailedOrRecurringJobs()
    {
        (string even, string odd) = (ContinuationTests.NewQueueIn(shard: 0), ContinuationTests.NewQueueIn(shard: 1));
        RaftQueueClientOptions options = await cluster.WithTokenAsync(
            new NewToken(even, [TokenRole.Read], [even, odd, "hangfire:*"]) { Payloads = true }
        );
        string[] chain;
        await using (App app = await App.StartAsync(cluster.Options, even, odd))
        {
            chain = await new ScenarioRun(app).FailedChainAsync(3, even, odd);
            Assert.True(app.Client.Delete(chain[^1]));
            foreach (string queue in (string[])[even, odd])
                app.Recurring.AddOrUpdate<Jobs>(queue, queue, jobs => jobs.Produce(1), "0 0 29 2 *");
        }

        using var listed = new ListedJobs();
        using var client = new RaftQueueClient(options with { HttpMessageHandler = listed });
        var monitor = (JobStorageMonitor)new RaftQueueStorage(client).GetMonitoringApi();
        Assert.Equal(2, monitor.Queues().Count);
        Assert.Equal((1, 3, 1, 2), Count());

        // The steps alternate between the shards, and only the first one depends on the removed job.
        await cluster.Admin.DeleteScheduleAsync($"hangfire:{odd}");
        await cluster.Admin.Administration.ChangeJobsAsync(
            new JobFilter { Queue = even, Type = "Jobs.FailWithoutRetry" },
            BulkAction.Delete
        );
        await Eventually.TrueAsync(() => Count() == (0, 0, 4, 1));
        Assert.Equal((0, 4), (monitor.AwaitingJobs(0, 10).Count, monitor.DeletedJobs(0, 10).Count));

        (long Failed, long? Awaiting, long Deleted, long Recurring) Count()
        {
            listed.Count = 0;
            StatisticsDto all = monitor.GetStatistics();
            Assert.Equal(0, listed.Count);
            return (all.Failed, all.Awaiting, all.Deleted, all.Recurring);
        }
    }

    private sealed class ListedJobs() : DelegatingHandler(new SocketsHttpHandler())
    {
        public int Count { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
            string body = await response.Content.ReadAsStringAsync(cancellationToken).ConfigureAwait(false);
            JsonNode? page = JsonNode.Parse(body);
            Count += ((page?["jobs"] ?? page?["schedules"]) as JsonArray)?.Count ?? 0;
            return response;
        }
    }
}
