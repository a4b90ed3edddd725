using System.Net;
using System.Text;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests enqueues that wait for capacity in a full queue, on three real nodes.</summary>
[Trait("Category", "Long")]
public sealed class FullQueueTests(LocalCluster cluster) : IClassFixture<LocalCluster>
{
    private static readonly HttpClient Client = new() { Timeout = Run.DefaultTimeout };

    [Fact]
    public async Task TheCommandWaitsForTheRequestedTime()
    {
        await FillAsync("memo");
        Run.Result rejected = await cluster.CommandAsync("enqueue", "memo", "2", "--wait", "100ms");
        Assert.Equal(1, rejected.Code);
        Assert.Contains("queue_full", rejected.Error, StringComparison.Ordinal);
        Task<Run.Result> waiting = cluster.CommandAsync("enqueue", "memo", "3", "--wait", "1m");
        await DrainAsync("memo");
        (await waiting).Ok();
    }

    /// <summary>
    /// Enqueues are waiting on two followers for capacity in a full queue when the leader dies. They must keep waiting, and be
    /// admitted once the queue is drained.
    /// </summary>
    [Fact]
    public async Task AWaitOutlivesTheLeader()
    {
        await FillAsync("outlived");
        int leader = await cluster.LeaderAsync();
        Task<HttpStatusCode>[] waiting = [.. new[] { 1, 2 }.Select(next => PostAsync(((leader - 1 + next) % 3) + 1, "outlived"))];
        Run.Signal(cluster.ProcessOf(leader), Run.SigKill);
        await Run.UntilAsync("another node leads", async () => await cluster.LeaderAsync() != leader);
        Assert.DoesNotContain(waiting, response => response.IsCompleted);
        await Run.UntilAsync("all waiting enqueues are admitted", async () =>
        {
            await DrainAsync("outlived");
            return waiting.All(response => response.IsCompleted);
        });
        foreach (Task<HttpStatusCode> response in waiting)
            Assert.Equal(HttpStatusCode.Created, await response);
        await Run.UntilAsync("the dead node is back", async () =>
            (await cluster.CommandAsync("health", cluster.Http(leader).ToString())).Code == 0
        );
    }

    private async Task FillAsync(string queue)
    {
        using var settings = new StringContent("""{"maxJobs":1,"onFull":"wait"}""", Encoding.UTF8, "application/json");
        using HttpResponseMessage put = await Client.PutAsync(new Uri(cluster.Http(1), $"/v1/queues/{queue}"), settings);
        Assert.Equal(HttpStatusCode.Created, put.StatusCode);
        (await cluster.CommandAsync("enqueue", queue, "1")).Ok();
    }

    private async Task<HttpStatusCode> PostAsync(int node, string queue)
    {
        using var body = new StringContent("{}", Encoding.UTF8, "application/json");
        using HttpResponseMessage reply = await Client.PostAsync(
            new Uri(cluster.Http(node), $"/v1/queues/{queue}/jobs?waitMs=60000"),
            body
        );
        return reply.StatusCode;
    }

    private async Task DrainAsync(string queue) => (await cluster.CommandAsync("work", queue, "--drain", "--", "true")).Ok();
}
