using System.Net;
using System.Net.Sockets;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Checks that a stopping worker leaves behind no lease request that could take jobs, and no leased job that it has not started.
/// </summary>
public sealed class StoppingTests : IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stop = new();

    public void Dispose() => _stop.Dispose();

    [Theory]
    [InlineData("q")]
    [InlineData("q", "other")]
    public async Task JobsGrantedToTheAbandonedRequestAreReleased(params string[] queues)
    {
        var queue = new FakeQueue("1", "2", "3");
        queue.Before = request => IsWaiting(request) ? Stop(FakeServers.Silence) : null;
        await RunAsync(queue, queues);
        Assert.Empty(queue.Calls("ack"));
        Assert.Equal(["t1", "t2", "t3"], queue.Calls("release").Select(release => release.GetProperty("token").GetString()));
        FakeRequest[] requests = [.. queue.Servers.Requests.Where(request => request.Path == "/v1/leases")];
        Assert.Equal(2, requests.Length);
        Assert.NotNull(requests[0].Key);
        Assert.Equal(requests[0].Key, requests[1].Key);
        Assert.Equal(requests[0].Body.Replace("\"waitMs\":10000", "\"waitMs\":0", StringComparison.Ordinal), requests[1].Body);
    }

    [Fact]
    public async Task JobsThatArriveWithTheStopAreReleased()
    {
        var queue = new FakeQueue("1", "2");
        queue.Before = request => IsWaiting(request) ? Stop(null) : null;
        await RunAsync(queue, "q");
        Assert.Empty(queue.Calls("ack"));
        Assert.Equal(2, queue.Calls("release").Count);
    }

    /// <summary>
    /// The worker must stop promptly even though no node responds and the client is configured to retry for a day.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task ADeadClusterDoesNotHoldUpTheStop()
    {
        var queue = new FakeQueue();
        queue.Before = request => IsWaiting(request) ? Stop(FakeServers.Silence) : FakeServers.Silence;
        var errors = new List<RaftQueueException>();
        await RunAsync(queue, ["q"], errors.Add);
        Assert.True(Assert.Single(errors).IsOutcomeUnknown);
    }

    /// <summary>
    /// The lease request never reached a server, so no job can have been leased and the worker has no error to report.
    /// </summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task AWorkerWithoutAClusterStopsWithoutAnError()
    {
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0)); // bound but not listening, so connections are refused
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions
            {
                Servers = [new Uri($"http://{closed.LocalEndPoint}")],
                OnNoResponse = _ => _stop.Cancel(),
            }
        );
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            OnError = error => Assert.Fail(error.Message),
        };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done()))
            .RunAsync(_stop.Token)
            .WaitAsync(TestTimeout);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ADeadClusterDoesNotHoldUpAnAbort()
    {
        var queue = new FakeQueue("1");
        queue.Before = request => request.Path == "/v1/leases" ? null : FakeServers.Silence;
        using RaftQueueClient client = queue.Servers.Client(TimeSpan.FromDays(1));
        LeaseResult? reported = null;
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            OnFinished = (_, _, result) => reported = result,
        };
        var worker = new Worker(client, options, async (_, cancellationToken) =>
        {
            await _stop.CancelAsync();
            await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
            return JobOutcome.Done();
        });
        await worker.RunAsync(CancellationToken.None, _stop.Token).WaitAsync(TestTimeout);
        Assert.Equal(LeaseStatus.Unknown, reported!.Status);
    }

    private static bool IsWaiting(FakeRequest request) =>
        request.Path == "/v1/leases" && JsonElement.Parse(request.Body).GetProperty("waitMs").GetInt32() > 0;

    private HttpResponseMessage? Stop(HttpResponseMessage? response)
    {
        _stop.Cancel();
        return response;
    }

    private Task RunAsync(FakeQueue queue, params string[] queues) =>
        RunAsync(queue, queues, error => Assert.Fail(error.Message));

    private async Task RunAsync(FakeQueue queue, string[] queues, Action<RaftQueueException> failed)
    {
        using RaftQueueClient client = queue.Servers.Client(TimeSpan.FromDays(1));
        var options = new WorkerOptions
        {
            Queues = queues,
            Concurrency = 5,
            OnError = failed,
        };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done()))
            .RunAsync(_stop.Token)
            .WaitAsync(TestTimeout);
    }
}
