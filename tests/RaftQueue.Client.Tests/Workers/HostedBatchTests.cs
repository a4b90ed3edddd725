using System.Collections.Concurrent;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Client.Tests;

/// <summary>Tests a queue with batch handlers for the job types <c>a</c> and <c>b</c>, whose batches never time out.</summary>
public sealed class HostedBatchTests
{
    private readonly ConcurrentQueue<int> _sizes = new();
    private Func<IReadOnlyList<BatchJob<int>>, Task> _handle = _ => Task.CompletedTask;

    [Fact]
    public async Task TheDefaultConcurrencyFillsABatchOfEachHandler()
    {
        await RunAsync(QueueOf(string.Concat(Enumerable.Repeat("ab", 12))), maxSize: 12, outcomes: 24);
        Assert.Equal([12, 12], _sizes);
    }

    [Fact]
    public async Task TheFullestBatchRunsWhenAllSlotsWait()
    {
        await RunAsync(QueueOf("abbba"), maxSize: 5, outcomes: 3, concurrency: 5);
        Assert.Equal([3, 2], _sizes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task APermanentErrorAffectsOnlyTheJobThatCausesIt(bool repeatsStep)
    {
        int steps = 0;
        _handle = async jobs =>
        {
            foreach (BatchJob<int> job in jobs.OrderBy(job => job.Payload))
            {
                await job.Context.StepAsync("count", () => Task.FromResult(++steps));
                job.Context.Then("next", job.Payload);
                if (jobs.Count > 1)
                    job.Context.Outcome = JobOutcome.Failed("an outcome of the discarded call");
                if (job.Payload == 2)
                    await (
                        repeatsStep
                            ? job.Context.StepAsync("count", () => Task.FromResult(0))
                            : throw new PermanentFailureException("no")
                    );
            }
        };
        FakeQueue queue = QueueOf("aaa");
        await RunAsync(queue, maxSize: 3, outcomes: 3);
        JsonElement nack = Assert.Single(Reported(queue, "nack"));
        Assert.Equal(("t2", true), (nack.GetProperty("token").GetString(), nack.GetProperty("dead").GetBoolean()));
        Assert.Equal([1, 1], Reported(queue, "ack").Select(ack => ack.GetProperty("then").GetArrayLength()));
        Assert.Equal(3, steps);
    }

    [Fact]
    public async Task LateFollowUpsOfADiscardedCallAreIgnored()
    {
        var gate = new TaskCompletionSource();
        Task late = Task.CompletedTask;
        _handle = async jobs =>
        {
            late = Task.WhenAll([late, .. jobs.Select(AddLaterAsync)]);
            if (jobs.Count > 1)
                throw new PermanentFailureException("no");
            gate.TrySetResult();
            await late;
        };
        FakeQueue queue = QueueOf("aa");
        await RunAsync(queue, maxSize: 2, outcomes: 2);
        Assert.Equal([1, 1], Reported(queue, "ack").Select(ack => ack.GetProperty("then").GetArrayLength()));

        async Task AddLaterAsync(BatchJob<int> job)
        {
            await gate.Task;
            job.Context.Then("next", job.Payload);
        }
    }

    [Fact]
    public async Task AnEndlessRetryOfOneJobsStepReleasesTheOtherJobs()
    {
        _handle = async jobs =>
        {
            while (true)
                await Record.ExceptionAsync(() => jobs[0].Context.StepAsync("a", () => throw new IOException()));
        };
        FakeQueue queue = QueueOf("aa");
        await RunAsync(queue, maxSize: 2, outcomes: 1);
        Assert.Equal((1, 1), (Reported(queue, "nack").Count, Reported(queue, "release").Count));
    }

    /// <summary>A worker that stops during a lease request repeats the outcomes that the request carried.</summary>
    private static List<JsonElement> Reported(FakeQueue queue, string verb) =>
        [.. queue.Calls(verb).DistinctBy(item => item.GetRawText())];

    private static FakeQueue QueueOf(string types) =>
        new([.. types.Select((_, i) => $"{i + 1}")]) { TypeOf = fence => $"{types[(int)fence - 1]}" };

    /// <summary>Stops the host, which ends the wait of the open batches, after the given number of outcomes.</summary>
    private async Task RunAsync(FakeQueue queue, int maxSize, int outcomes, int? concurrency = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddSingleton(this).AddRaftQueue(_ => queue.Servers.Options());
        var batch = new BatchHandlerOptions { MaxSize = maxSize, MaxWait = TimeSpan.FromHours(1) };
        builder.Services.AddBatchJobHandler<int, Handler>("q", options => Configure(options, "a"));
        builder.Services.AddBatchJobHandler<int, Handler>("q", options => Configure(options, "b"));
        using IHost host = builder.Build();
        await host.StartAsync();
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (Reported(queue, "ack").Count + Reported(queue, "nack").Count < outcomes)
            await Task.Delay(5, timeout.Token);
        await host.StopAsync();

        void Configure(BatchJobHandlerOptions options, string type)
        {
            (options.Batch, options.Types, options.Concurrency) = (batch, [type], concurrency);
            options.Customize = worker => worker.StopWhenEmpty = true;
        }
    }

    private sealed class Handler(HostedBatchTests test) : IBatchJobHandler<int>
    {
        public Task HandleAsync(IReadOnlyList<BatchJob<int>> jobs, CancellationToken cancellationToken)
        {
            test._sizes.Enqueue(jobs.Count);
            return test._handle(jobs);
        }
    }
}
