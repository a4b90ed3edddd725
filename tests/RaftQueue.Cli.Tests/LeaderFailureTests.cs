using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>The end-to-end test of a plain <c>dotnet test</c>: three node processes, a producer and a worker.</summary>
public sealed class LeaderFailureTests : IAsyncLifetime
{
    private const string Queue = "squares";
    private const int Jobs = 1_000;
    private const int JobsBeforeKill = 200;

    private readonly LocalCluster _cluster = new() { Restarts = false };
    private readonly TaskCompletionSource _isWorking = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _isKilled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _started;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task EveryJobGetsItsResultAlthoughTheLeaderIsKilledUnderAWorker()
    {
        Uri[] servers = [.. Enumerable.Range(1, 3).Select(_cluster.Http)];
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = servers, RetryFor = Run.DefaultTimeout });
        await EnqueueAsync(client, first: 0);

        using var stop = new CancellationTokenSource();
        var options = new WorkerOptions
        {
            Queues = [Queue],
            Concurrency = 10,
            Lease = TimeSpan.FromSeconds(10),
        };
        Task working = new Worker(client, options, SquareAsync).RunAsync(stop.Token, stop.Token);
        int leader;
        try
        {
            await _isWorking.Task.WaitAsync(Run.DefaultTimeout);
            leader = await _cluster.LeaderAsync();
            Run.Signal(_cluster.ProcessOf(leader), Run.SigKill);
            _isKilled.SetResult();

            await EnqueueAsync(client, first: Jobs / 2);
            await Run.UntilAsync("all jobs have succeeded", async () =>
                (await client.GetQueueAsync(Queue))!.Counts.Succeeded >= Jobs
            );
        }
        finally
        {
            await stop.CancelAsync();
            await working;
        }

        Assert.NotEqual(leader, await _cluster.LeaderAsync());
        List<Job> jobs = await client.ListJobsAsync(new JobFilter { Queue = Queue }).ToListAsync();
        Assert.Equal(
            Enumerable.Range(0, Jobs).Select(number => (number, (int?)(number * number))),
            jobs.Select(job => (job.Payload!.Value.To<int>(), job.Result?.To<int>())).Order()
        );
    }

    private static Task EnqueueAsync(RaftQueueClient client, int first) =>
        Task.WhenAll(Enumerable.Range(first, Jobs / 2).Select(number => client.EnqueueAsync(Queue, number)));

    /// <summary>Pauses midway, so that the leader dies with succeeded, leased and ready jobs on any machine.</summary>
    private async Task<JobOutcome> SquareAsync(RunningJob running, CancellationToken cancellationToken)
    {
        if (Interlocked.Increment(ref _started) > JobsBeforeKill)
        {
            _isWorking.TrySetResult();
            await _isKilled.Task.WaitAsync(cancellationToken);
        }

        int number = running.Job.Payload!.Value.To<int>();
        return JobOutcome.Done(JsonText.From(number * number));
    }
}
