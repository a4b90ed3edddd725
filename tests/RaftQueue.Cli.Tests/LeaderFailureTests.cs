using System.Collections.Concurrent;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;

namespace RaftQueue.Cli.Tests;

/// <summary>The end-to-end test of a plain <c>dotnet test</c>: three node processes, ten producers and a worker.</summary>
public sealed class LeaderFailureTests : IAsyncLifetime
{
    private const string Queue = "squares";
    private const int Jobs = 1_000;
    private const int JobsBeforeKill = 200;

    private readonly LocalCluster _cluster = new() { Restarts = false };
    private readonly ConcurrentQueue<string> _acknowledged = new();
    private int _leader;
    private int _started;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task EveryJobGetsOneResultAlthoughTheLeaderIsKilledUnderAWorker()
    {
        _leader = await _cluster.LeaderAsync();
        Uri[] servers = [.. Enumerable.Range(1, 3).Select(_cluster.Http)];
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions { Servers = servers, MaxRetryDuration = Run.DefaultTimeout }
        );
        using var stop = new CancellationTokenSource();
        var options = new WorkerOptions
        {
            Queues = [Queue],
            Concurrency = 10,
            OnFinished = RecordAck,
        };
        Task working = new Worker(client, options, SquareAsync).RunAsync(stop.Token, abortToken: stop.Token);
        try
        {
            var producers = new ParallelOptions { MaxDegreeOfParallelism = 10 };
            await Parallel.ForAsync(0, Jobs, producers, async (number, cancellationToken) =>
                await client.EnqueueAsync(Queue, number, cancellationToken)
            );
            await Run.UntilAsync("the worker has acknowledged all jobs", () => Task.FromResult(_acknowledged.Count >= Jobs));
        }
        finally
        {
            await stop.CancelAsync();
            await working;
        }

        Assert.NotEqual(_leader, await _cluster.LeaderAsync());
        List<JobInfo> jobs = await client.Administration.ListJobsAsync(new JobFilter { Queue = Queue }).ToListAsync();
        Assert.Equal(
            Enumerable.Range(0, Jobs).Select(number => (number, (int?)(number * number))),
            jobs.Select(job => (NumberOf(job), job.Result?.To<int>())).Order()
        );
        // A job whose confirmed ack was lost would have been acknowledged twice.
        Assert.Equal(jobs.Select(job => job.Id).Order(), _acknowledged.Order());
    }

    private static int NumberOf(JobInfo job) => job.Payload!.Value.To<int>();

    /// <summary>The handler kills the leader itself, so that this happens under load on a machine of any speed.</summary>
    private Task<JobOutcome> SquareAsync(RunningJob running, CancellationToken cancellationToken)
    {
        if (Interlocked.Increment(ref _started) == JobsBeforeKill)
            Run.Signal(_cluster.ProcessOf(_leader), Run.SigKill);
        int number = NumberOf(running.Job);
        return Task.FromResult(JobOutcome.Done(JsonText.From(number * number)));
    }

    private void RecordAck(RunningJob running, JobOutcome outcome, LeaseResult result)
    {
        if (outcome.IsSuccess && result.Status == LeaseStatus.Ok)
            _acknowledged.Enqueue(running.Job.Id);
    }
}
