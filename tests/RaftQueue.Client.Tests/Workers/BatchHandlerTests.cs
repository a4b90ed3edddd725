using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace RaftQueue.Client.Tests;

/// <summary>Tests handlers that receive several jobs in one call.</summary>
public sealed class BatchHandlerTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);
    private static readonly WorkerOptions Draining = new() { Queues = ["q"], StopWhenEmpty = true };
    private static readonly BatchHandlerOptions OnlyWhenFull = new() { MaxSize = 3, MaxWait = TimeSpan.FromDays(1) };

    private static readonly JobInfo FirstAttempt = new()
    {
        Id = "job",
        Queue = "q",
        Attempt = 1,
        MaxAttempts = 25,
        Lease = new(),
    };

    private readonly ConcurrentQueue<int> _sizes = new();

    [Fact]
    public async Task EachJobOfAFullBatchHasItsOwnOutcomeAndFollowUps()
    {
        var queue = new FakeQueue("1", "2", "3", "1", "1", "1");
        await RunAsync(queue, OnlyWhenFull, run =>
        {
            run.Then("next", new NewJob());
            return run.Job.Payload?.Text switch
            {
                "2" => JobOutcome.Dead("no"),
                "3" => JobOutcome.Release(),
                _ => JobOutcome.Done(),
            };
        });
        Assert.Equal([3, 3], _sizes);
        Assert.Equal([1, 1, 1, 1], queue.Calls("ack").Select(ack => ack.GetProperty("then").GetArrayLength()));
        Assert.Equal("t2", Assert.Single(queue.Calls("nack")).GetProperty("token").GetString());
        Assert.Equal("t3", Assert.Single(queue.Calls("release")).GetProperty("token").GetString());
    }

    [Theory]
    [InlineData(1, 1, 0)]
    [InlineData(2, 3, 0)]
    [InlineData(3, 3, 2)]
    public async Task TheLastRetryOfAJobRunsAlone(int attempt, int maxAttempts, int succeeded)
    {
        var queue = new FakeQueue("1", "2", "3") { Attempt = attempt, MaxAttempts = maxAttempts };
        await RunAsync(queue, OnlyWhenFull, run => run.Job.Payload?.Text == "2" ? throw new IOException() : JobOutcome.Done());
        Assert.Equal(succeeded, queue.Calls("ack").Count);
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 1)]
    public async Task AnOrderedHandlerOmitsOutcomesOnlyAfterAFailure(bool fails, int nacks)
    {
        var queue = new FakeQueue("1", "2", "3");
        using RaftQueueClient client = queue.Servers.Client();
        IReadOnlyList<JobOutcome> outcomes = [fails ? JobOutcome.Failed("no") : JobOutcome.Done()];
        var worker = new Worker(client, Draining, OnlyWhenFull with { Ordered = true }, (_, _) => Task.FromResult(outcomes));
        await worker.RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Equal((nacks, 3 - nacks), (queue.Calls("nack").Count, queue.Calls("release").Count));
    }

    [Fact]
    public async Task APartialBatchIsHandledAfterTheMaximumWait()
    {
        var queue = new FakeQueue("1", "2");
        await RunAsync(queue, OnlyWhenFull with { MaxWait = TimeSpan.FromMilliseconds(20) }, _ => JobOutcome.Done());
        Assert.Equal(2, queue.Calls("ack").Count);
    }

    [Theory]
    [InlineData(true, "broken")]
    [InlineData(false, "one outcome for each")]
    public async Task AHandlerThatThrowsOrOmitsAnOutcomeFailsAllJobs(bool throws, string error)
    {
        var queue = new FakeQueue("1", "2", "3");
        await RunAsync(queue, OnlyWhenFull, _ => throws ? throw new IOException("broken") : null!);
        Assert.Equal(3, queue.Calls("nack").Count(nack => nack.GetProperty("error").GetString()!.Contains(error)));
    }

    [Fact]
    public async Task AJobThatIsCancelledLeavesTheOpenBatchAndAStopEndsTheWait()
    {
        using var stop = new CancellationTokenSource();
        using var cancel = new CancellationTokenSource();
        IReadOnlyList<int> handled = [];
        var batcher = new JobBatcher<Item>(OnlyWhenFull, (items, _) =>
            Task.FromResult(handled = [.. items.Select(item => item.Number)])
        );
        var run = new RunningJob(FirstAttempt, "token") { FlushBatch = stop.Token };
        Task[] runs =
        [
            batcher.RunAsync(new Item(1), run, cancel.Token),
            batcher.RunAsync(new Item(2), run, CancellationToken.None),
        ];
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => runs[0]);
        Task third = batcher.RunAsync(new Item(3), run, CancellationToken.None);
        await stop.CancelAsync();
        await Task.WhenAll(runs[1], third).WaitAsync(TestTimeout);
        Assert.Equal([2, 3], handled);
    }

    [Fact]
    public async Task TheCallIsCancelledOnlyWhenAllItsJobsAre()
    {
        using var first = new CancellationTokenSource();
        using var second = new CancellationTokenSource();
        var called = new TaskCompletionSource<CancellationToken>(TaskCreationOptions.RunContinuationsAsynchronously);
        var batcher = new JobBatcher<Item>(OnlyWhenFull with { MaxSize = 2 }, (_, cancellationToken) =>
        {
            called.SetResult(cancellationToken);
            return Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken);
        });
        var run = new RunningJob(FirstAttempt, "token");
        Task both = Task.WhenAll(
            batcher.RunAsync(new Item(1), run, first.Token),
            batcher.RunAsync(new Item(2), run, second.Token)
        );
        CancellationToken token = await called.Task.WaitAsync(TestTimeout);
        await first.CancelAsync();
        Assert.False(token.IsCancellationRequested);
        await second.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => both.WaitAsync(TestTimeout));
    }

    [Fact]
    public async Task AConcurrencyBelowTheBatchSizeFailsAtStartup()
    {
        using RaftQueueClient client = new FakeQueue().Servers.Client();
        Assert.Throws<ArgumentException>(() =>
            new Worker(client, Draining with { Concurrency = 2 }, OnlyWhenFull, (_, _) =>
                Task.FromResult<IReadOnlyList<JobOutcome>>([])
            )
        );
        using IHost host = CreateHost(new FakeQueue(), OnlyWhenFull, concurrency: 2);
        await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
    }

    [Fact]
    public async Task AHostedHandlerReceivesOnlyReadablePayloads()
    {
        var queue = new FakeQueue(["\"text\"", "-1", .. Enumerable.Repeat("1", 19)]);
        using IHost host = CreateHost(queue, OnlyWhenFull with { MaxSize = 20 });
        await host.StartAsync();
        using var timeout = new CancellationTokenSource(TestTimeout);
        while (queue.Calls("ack").Count + queue.Calls("nack").Count < 21)
            await Task.Delay(5, timeout.Token);
        await host.StopAsync();
        Assert.Equal([20], _sizes);
        Assert.Equal(["t1", "t2"], queue.Calls("nack").Select(nack => nack.GetProperty("token").GetString()).Order());
        Assert.All(queue.Calls("ack"), ack =>
            Assert.Equal("seen", ack.GetProperty("logs")[0].GetProperty("message").GetString())
        );
    }

    [Fact]
    public async Task TheTestQueueRunsABatchHandlerWithoutWaiting()
    {
        await using ServiceProvider services = new ServiceCollection()
            .AddLogging()
            .AddSingleton(_sizes)
            .AddBatchJobHandler<int, NumbersHandler>("q", options => options.Batch = OnlyWhenFull)
            .AddTestQueue()
            .BuildServiceProvider();
        TestQueue queue = services.GetRequiredService<TestQueue>();
        await queue.Client.EnqueueAsync("q", 1);
        await queue.Client.EnqueueAsync("q", -1);
        await queue.RunDueJobsAsync().WaitAsync(TestTimeout);
        Assert.Equal([JobState.Succeeded, JobState.Dead], queue.Jobs.Select(job => job.State));
    }

    private IHost CreateHost(FakeQueue queue, BatchHandlerOptions batch, int? concurrency = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(_sizes).AddRaftQueue(_ => queue.Servers.Options());
        builder.Services.AddBatchJobHandler<int, NumbersHandler>("q", options =>
            (options.Batch, options.Concurrency) = (batch, concurrency)
        );
        return builder.Build();
    }

    private async Task RunAsync(FakeQueue queue, BatchHandlerOptions batch, Func<RunningJob, JobOutcome> handle)
    {
        using RaftQueueClient client = queue.Servers.Client();
        await new Worker(client, Draining, batch, (runs, _) =>
        {
            _sizes.Enqueue(runs.Count);
            return Task.FromResult<IReadOnlyList<JobOutcome>>([.. runs.Select(handle)]);
        }).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
    }

    private sealed class NumbersHandler(ConcurrentQueue<int> sizes) : IBatchJobHandler<int>
    {
        public Task HandleAsync(IReadOnlyList<BatchJob<int>> jobs, CancellationToken cancellationToken)
        {
            sizes.Enqueue(jobs.Count);
            foreach (BatchJob<int> job in jobs)
            {
                job.Log("seen");
                if (job.Payload < 0)
                    job.Context.Outcome = JobOutcome.Dead("negative");
            }

            return Task.CompletedTask;
        }
    }

    private sealed record Item(int Number) : IBatchItem
    {
        public JobOutcome? Outcome { get; set; }
    }
}
