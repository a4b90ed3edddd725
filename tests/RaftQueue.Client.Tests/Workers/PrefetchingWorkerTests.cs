using System.Collections.Concurrent;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests a worker whose handlers are fast enough for it to prefetch jobs.</summary>
public sealed class PrefetchingWorkerTests
{
    private const int Jobs = 2000;
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);
    private static readonly WorkerOptions Draining = new()
    {
        Queues = ["q"],
        Concurrency = 1,
        StopWhenEmpty = true,
    };

    private readonly FakeQueue _queue = new([.. Enumerable.Repeat("1", Jobs)]) { Prefetches = true };
    private readonly ConcurrentQueue<string> _started = new();

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task FastJobsShareRequestsAndRespectTheConcurrency(int concurrency)
    {
        int running = 0;
        await RunAsync(Draining with { Concurrency = concurrency }, async (_, _) =>
        {
            Assert.InRange(Interlocked.Increment(ref running), 1, concurrency);
            await Task.Yield();
            Interlocked.Decrement(ref running);
            return JobOutcome.Done();
        });
        AssertEveryJobWasAckedOrReleased();
        Assert.Contains(LeaseRequests(), request =>
            request.TryGetProperty("prefetch", out JsonElement count) && count.GetInt32() > 10
        );
    }

    [Fact]
    public async Task JobsBehindASlowHandlerAreReleasedAndEarlierOnesAreAcked()
    {
        await RunAsync(
            Draining,
            BlockOnceWithJobsWaiting(async () =>
            {
                while (_queue.Calls("ack").Count + _queue.Calls("release").Count < Jobs - _queue.Ready - 1)
                    await Task.Delay(5);
            })
        );
        AssertEveryJobWasAckedOrReleased();
        Assert.NotEmpty(_queue.Calls("release"));
        Assert.All(_queue.Calls("release"), release =>
        {
            Assert.Contains("handlers were busy", release.GetProperty("reason").GetString(), StringComparison.Ordinal);
            Assert.False(release.TryGetProperty("started", out _));
            Assert.False(release.TryGetProperty("delayMs", out _));
        });
    }

    [Fact]
    public async Task AWorkerThatStopsStartsNoWaitingJob()
    {
        using var stop = new CancellationTokenSource();
        int startedBeforeStop = 0;
        JobHandler handler = BlockOnceWithJobsWaiting(() =>
        {
            startedBeforeStop = _started.Count;
            return stop.CancelAsync();
        });
        await RunAsync(Draining, handler, stop.Token);
        Assert.Equal(startedBeforeStop, _started.Count);
        Assert.NotEmpty(_queue.Calls("release"));
        AssertEveryJobWasAckedOrReleased();
    }

    [Fact]
    public async Task AReleaseThatFailsIsReportedAndTheWorkerContinues()
    {
        var error = new TaskCompletionSource<RaftQueueException>(TaskCreationOptions.RunContinuationsAsynchronously);
        _queue.Before = request => request.Path == "/v1/leases/release" ? FakeServers.Problem(403, "forbidden") : null;
        await RunAsync(Draining with { OnError = each => error.TrySetResult(each) }, BlockOnceWithJobsWaiting(() => error.Task));
        Assert.Contains("may not have been released", (await error.Task).Message, StringComparison.Ordinal);
        Assert.Equal(0, _queue.Ready);
    }

    [Theory]
    [InlineData("off")]
    [InlineData("weights")]
    [InlineData("maxJobs")]
    public async Task SomeWorkersNeverPrefetch(string reason)
    {
        WorkerOptions options = reason switch
        {
            "off" => Draining with { MaxPrefetch = 0 },
            "weights" => Draining with { Queues = ["q=2", "r=1"] },
            _ => Draining with { MaxJobs = Jobs },
        };
        await RunAsync(options with { Concurrency = 50 }, (_, _) => Task.FromResult(JobOutcome.Done()));
        Assert.Equal(Jobs, _queue.Calls("ack").Count);
        Assert.DoesNotContain(LeaseRequests(), request => request.TryGetProperty("prefetch", out _));
    }

    [Fact]
    public async Task EveryLeaseRequestAfterTheVersionCheckPullsAhead()
    {
        WorkerOptions options = Draining with { PullAhead = TimeSpan.FromMinutes(1), MaxJobs = 3 };
        await RunAsync(options, (_, _) => Task.FromResult(JobOutcome.Done()));
        Assert.Equal([60_000, 60_000], LeaseRequests().Skip(1).Select(request => request.GetProperty("pullAheadMs").GetInt32()));
    }

    [Fact]
    public async Task AWorkerDoesNotPullAheadAJobThatItHasJustPostponed()
    {
        WorkerOptions options = Draining with { PullAhead = TimeSpan.FromMinutes(1), MaxJobs = 5 };
        await RunAsync(options, (_, _) => Task.FromResult(JobOutcome.Release(TimeSpan.FromSeconds(10))));
        Assert.Contains(LeaseRequests().Skip(1), request => !request.TryGetProperty("pullAheadMs", out _));
    }

    [Fact]
    public async Task OutcomesAreSplitUntilTheyFitTheBodyLimitOfAProxy()
    {
        int errors = 0;
        _queue.Before = request =>
            request.Body.Length > 1000 && request.Body.Contains("\"acks\":[{", StringComparison.Ordinal)
                ? FakeServers.Json(413, "<html>Too large</html>")
                : null;
        await RunAsync(Draining with { Concurrency = 200, OnError = _ => Interlocked.Increment(ref errors) }, (_, _) =>
            Task.FromResult(JobOutcome.Done())
        );
        AssertEveryJobWasAckedOrReleased();
        Assert.Equal(0, errors);
    }

    /// <summary>Returns a handler for one slot that awaits <paramref name="block"/> while a later job is leased.</summary>
    private JobHandler BlockOnceWithJobsWaiting(Func<Task> block)
    {
        bool hasBlocked = false;
        return async (run, _) =>
        {
            if (!hasBlocked && run.Fence < Jobs - _queue.Ready)
            {
                hasBlocked = true;
                await block();
            }

            return JobOutcome.Done();
        };
    }

    private void AssertEveryJobWasAckedOrReleased()
    {
        Assert.Equal(_started.Order(), Tokens("ack").Order());
        Assert.Equal(Jobs - _queue.Ready, Tokens("ack").Concat(Tokens("release")).Distinct().Count());
        Assert.Empty(Tokens("ack").Intersect(Tokens("release")));

        IEnumerable<string> Tokens(string verb) =>
            _queue.Calls(verb).Select(call => call.GetProperty("token").GetString()!).Distinct();
    }

    private IEnumerable<JsonElement> LeaseRequests() =>
        _queue.Servers.Requests.Where(request => request.Path == "/v1/leases").Select(request => JsonElement.Parse(request.Body));

    private async Task RunAsync(WorkerOptions options, JobHandler handler, CancellationToken stoppingToken = default)
    {
        using RaftQueueClient client = _queue.Servers.Client();
        await new Worker(client, options, (run, cancellationToken) =>
        {
            _started.Enqueue(run.Token);
            return handler(run, cancellationToken);
        }).RunAsync(stoppingToken).WaitAsync(TestTimeout, CancellationToken.None);
    }
}
