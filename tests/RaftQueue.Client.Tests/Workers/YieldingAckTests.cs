using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Tests the acks that yield to a cancellation, which Hangfire's worker sends, on clusters that lack them.</summary>
public sealed class YieldingAckTests
{
    private static readonly JobOutcome Yielding = new JobOutcome.Success(Result: null) { YieldsToCancellation = true };

    private readonly ConcurrentQueue<RaftQueueException> _errors = new();

    [Theory]
    [InlineData(501, """{"code":"upgrade_required"}""")]
    [InlineData(400, """{"code":"invalid_request","errors":[{"pointer":"/acks/0/unlessCancelled","detail":"Unknown."}]}""")]
    public async Task OneRejectionMakesTheWorkerOmitTheField(int status, string problem)
    {
        var rejected = new ConcurrentQueue<string>();
        var queue = new FakeQueue([.. Enumerable.Repeat("1", 50)])
        {
            Before = request =>
            {
                if (!request.Body.Contains("unlessCancelled", StringComparison.Ordinal))
                    return null;
                rejected.Enqueue(request.Path);
                return FakeServers.Json(status, problem);
            },
        };
        using RaftQueueClient client = queue.Servers.Client();
        client.Leases.YieldingAcks.Pause = TimeSpan.FromDays(1);
        await RunAsync(client, (_, _) => Task.FromResult(Yielding));
        Assert.Equal(["/v1/leases", "/v1/leases/ack"], rejected);
        Assert.Equal(50, queue.Calls("ack").Count);
        Assert.Empty(_errors);
    }

    [Fact]
    public async Task AnAckYieldsOnceTheClusterIsUpgradedAndOnlyIfItAsksTo()
    {
        using var scratch = new Scratch();
        await EmbeddedDirectory.CreateAsync(scratch.Directory, clusterVersion: 4);
        using IHost host = new HostBuilder()
            .ConfigureServices(services => services.AddRaftQueueNode(scratch.Directory, node => node.AcceptDataLoss = true))
            .Build();
        RaftQueueClient client = host.Services.GetRequiredService<RaftQueueClient>();
        client.Leases.YieldingAcks.Pause = TimeSpan.Zero;
        Assert.Equal(JobState.Succeeded, await CancelWhileRunningAsync(Yielding));
        await client.Administration.UpgradeClusterAsync();
        Assert.Equal(JobState.Cancelled, await CancelWhileRunningAsync(Yielding));
        Assert.Equal(JobState.Succeeded, await CancelWhileRunningAsync(JobOutcome.Done()));
        Assert.Empty(_errors);

        async Task<JobState> CancelWhileRunningAsync(JobOutcome outcome)
        {
            string id = (await client.EnqueueAsync("q", 1)).Id;
            await RunAsync(client, async (_, _) =>
            {
                await client.CancelAsync(id, CancellationToken.None);
                return outcome;
            });
            return (await client.GetJobAsync(id))!.State;
        }
    }

    private Task RunAsync(RaftQueueClient client, JobHandler handler)
    {
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            OnError = _errors.Enqueue,
        };
        return new Worker(client, options, handler).RunAsync(CancellationToken.None);
    }
}
