using System.Text.Json.Nodes;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire.Tests;

/// <summary>Counts the jobs that the cluster sends for the calls that health checks and gauges poll.</summary>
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
            Count += (JsonNode.Parse(body)?["jobs"] as JsonArray)?.Count ?? 0;
            return response;
        }
    }
}
