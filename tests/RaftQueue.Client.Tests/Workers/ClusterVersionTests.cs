using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the check of the cluster version in a worker that stops when its queues are empty.</summary>
public sealed class ClusterVersionTests
{
    private static readonly WorkerOptions Options = new() { Queues = ["q"], StopWhenEmpty = true };

    [Fact]
    public async Task AnOldClusterDoesNotCountAsEmpty()
    {
        var errors = new ConcurrentQueue<(string Code, int Ready)>();
        var queue = new FakeQueue("1")
        {
            Before = request =>
                errors.IsEmpty && Has(request, "orderedBatchSize") ? FakeServers.Problem(409, "upgrade_required") : null,
        };
        await RunAsync(queue, Options with { OnError = error => errors.Enqueue((error.Code, queue.Ready)) });
        Assert.Equal([("upgrade_required", 1)], errors);
        Assert.Single(queue.Calls("ack"));
    }

    [Fact]
    public async Task TheWorkerPullsAheadBeforeItStops()
    {
        var queue = new FakeQueue("1")
        {
            Before = request =>
                request.Path == "/v1/leases" && !Has(request, "pullAheadMs") ? FakeServers.Json(200, """{"jobs":[]}""")
                : request.Path == "/v1/queues/q" ? FakeServers.Json(200, """{"name":"q","counts":{"scheduled":1}}""")
                : null,
        };
        await RunAsync(queue, Options with { PullAhead = TimeSpan.FromHours(1) });
        Assert.Single(queue.Calls("ack"));
    }

    /// <summary>A node rejects a request with more types.</summary>
    [Fact]
    public async Task TheCheckNamesAtMostAHundredOrderedTypes()
    {
        var counts = new ConcurrentQueue<int>();
        var queue = new FakeQueue("1")
        {
            Before = request =>
            {
                if (Has(request, "orderedBatchTypes"))
                    counts.Enqueue(JsonElement.Parse(request.Body).GetProperty("orderedBatchTypes").GetArrayLength());
                return null;
            },
        };
        await RunAsync(queue, Options with { OrderedBatchTypes = [.. Enumerable.Range(0, 101).Select(number => $"t{number}")] });
        Assert.Equal([100], counts.Distinct());
    }

    private static bool Has(FakeRequest request, string field) =>
        request.Path == "/v1/leases" && JsonElement.Parse(request.Body).TryGetProperty(field, out _);

    private static async Task RunAsync(FakeQueue queue, WorkerOptions options)
    {
        using RaftQueueClient client = queue.Servers.Client();
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done())).RunAsync(CancellationToken.None);
    }
}
