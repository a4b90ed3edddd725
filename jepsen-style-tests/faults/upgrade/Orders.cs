using System.Collections.Concurrent;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Workers;
using RaftQueue.Harness;

namespace RaftQueue.Upgrade;

/// <summary>
/// The load during the upgrade, from a client with default settings. Each order uses features that cross shards: its payment
/// takes a permit of a cluster-wide limit, fails once and enqueues a receipt, its shipment depends on the payment, and its notice
/// dies and moves to a dead letter queue.
/// </summary>
internal sealed class Orders(IReadOnlyList<Uri> servers) : IDisposable
{
    private const int Producers = 4;

    /// <summary>The queues in which exactly one job of every order must succeed.</summary>
    private static readonly string[] s_steps = ["payments", "receipts", "shipments", "undelivered"];

    private readonly RaftQueueClient _client = new(
        new RaftQueueClientOptions { Servers = servers, Token = ReleaseNode.AdminToken }
    );
    private readonly CancellationTokenSource _stopProducers = new();
    private readonly CancellationTokenSource _stopWorker = new();
    private readonly ConcurrentQueue<string> _errors = new();
    private readonly ConcurrentQueue<double> _confirmations = new();
    private Task _producers = Task.CompletedTask;
    private Task _worker = Task.CompletedTask;
    private int _placed;
    private int _shipped;

    public async Task StartAsync()
    {
        MachineStalls.Start();
        await _client.Administration.PutLimitAsync("bank", new() { Concurrency = 8, Scope = LimitScope.Cluster });
        await _client.Administration.PutQueueAsync("notices", new QueueSettings { DeadLetterQueue = "undelivered" });
        await _client.PutScheduleAsync("tick", new NewSchedule("ticks") { Every = TimeSpan.FromSeconds(1) });
        var options = new WorkerOptions
        {
            // The order is strict. Payments come last, because a slow machine always has one ready, which would starve the rest.
            Queues = ["ticks", "undelivered", "notices", "shipments", "receipts", "payments"],
            Concurrency = 16,
            OnError = exception => _errors.Enqueue($"worker: {exception.Code}: {exception.Message}"),
        };
        _worker = new Worker(_client, options, HandleAsync).RunAsync(_stopWorker.Token);
        _producers = Task.WhenAll(Enumerable.Range(0, Producers).Select(_ => ProduceAsync()));
    }

    /// <summary>
    /// Waits until some more orders have passed through the cluster as it is now. Returns false if that takes longer than an
    /// interruption of the producers followed by one of the worker.
    /// </summary>
    public async Task<bool> AdvanceAsync()
    {
        int target = Volatile.Read(ref _shipped) + 10;
        return await Wait.UntilAsync(() => Task.FromResult(Volatile.Read(ref _shipped) >= target), 2 * Outages.MaxSeconds);
    }

    /// <summary>Returns the longest time in seconds without a confirmed order, since a time of <see cref="Clock"/>.</summary>
    public double LongestGapSince(double start) => Clock.LongestGap(_confirmations, start, Clock.Now);

    public async Task FinishAsync(Checks checks)
    {
        await _stopProducers.CancelAsync();
        await _producers;
        foreach (string queue in s_steps)
        {
            await Wait.UntilAsync(async () => (await _client.Administration.GetQueueAsync(queue))?.Counts.Succeeded >= _placed);
            List<JobInfo> jobs = await _client.Administration.ListJobsAsync(new JobFilter { Queue = queue }).ToListAsync();
            int[] done = [.. jobs.Where(job => job.State == JobState.Succeeded).Select(_client.ReadPayload<int>).Order()];
            checks.That(
                $"each of the {_placed} orders has exactly one job in '{queue}', and it succeeded",
                jobs.Count == _placed && done.SequenceEqual(Enumerable.Range(1, _placed)),
                $"{jobs.Count} jobs, of which {done.Length} succeeded, for {done.Distinct().Count()} orders"
            );
        }

        await _stopWorker.CancelAsync();
        await _worker;
        checks.That("no call of the client failed", _errors.IsEmpty, string.Join("\n", _errors.Take(10)));
    }

    public void Dispose()
    {
        _client.Dispose();
        _stopProducers.Dispose();
        _stopWorker.Dispose();
    }

    private async Task ProduceAsync()
    {
        while (!_stopProducers.IsCancellationRequested)
        {
            int order = Interlocked.Increment(ref _placed);
            NewJob job = NewJob.Of(order) with { Tags = ["order"] };
            try
            {
                EnqueuedJob payment = await _client.EnqueueAsync(
                    "payments",
                    job with
                    {
                        Limits = ["bank"],
                        Unique = new($"{order}"),
                    }
                );
                await _client.EnqueueAsync("shipments", job with { DependsOn = [payment.Id], Group = $"{order % 5}" });
                await _client.EnqueueAsync("notices", job with { Delay = TimeSpan.FromMilliseconds(100) });
                _confirmations.Enqueue(Clock.Now);
                // Waiting for the payment keeps the backlog small on a slow machine.
                if (await _client.WaitForJobAsync(payment.Id, TimeSpan.FromSeconds(1)) is null)
                    _errors.Enqueue($"order {order}: the payment {payment.Id} was not found");
            }
            catch (RaftQueueException exception)
            {
                _errors.Enqueue($"order {order}: {exception.Code}: {exception.Message}");
            }
        }
    }

    private Task<JobOutcome> HandleAsync(RunningJob run, CancellationToken cancellationToken)
    {
        switch (run.Job.Queue)
        {
            case "payments" when run.Job.Attempt == 1:
                return Task.FromResult(JobOutcome.Failed("declined", TimeSpan.FromMilliseconds(20)));
            case "payments":
                run.Log("charged");
                run.Then("receipts", NewJob.Of(_client.ReadPayload<int>(run.Job)));
                break;
            case "notices":
                return Task.FromResult(JobOutcome.Dead("no such address"));
            case "shipments":
                Interlocked.Increment(ref _shipped);
                break;
        }

        return Task.FromResult(JobOutcome.Done(run.Job.Payload));
    }
}
