using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;
using RaftQueue.Extensions.Hosting;

namespace RaftQueue.Testing;

/// <summary>Leases due jobs one at a time, and passes each to a real <see cref="Worker"/>.</summary>
internal sealed class TestWorker(RaftQueueClient client, IReadOnlyList<JobHandlers> queues, IServiceProvider services)
{
    private const string Name = "test";

    /// <summary>The longest possible lease, because a worker cannot extend a lease while the test's clock jumps.</summary>
    private static readonly TimeSpan Lease = TimeSpan.FromHours(12);

    /// <summary>How often, in real time, a running job is checked for cancellation and timeout.</summary>
    private static readonly TimeSpan ExtendInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The queues whose first job was released without a delay in this call, and would therefore run forever.</summary>
    private readonly HashSet<string> _stuckQueues = new(StringComparer.Ordinal);

    private readonly Dictionary<string, WorkerOptions> _options = queues.ToDictionary(
        handlers => handlers.Queue,
        handlers => WorkerOptionsFactory.Create(handlers, services, Name),
        StringComparer.Ordinal
    );

    private volatile RunningJob? _running;

    /// <summary>Runs one job of each queue in turn, in order of their names, until none can be leased.</summary>
    public async Task<int> RunDueJobsAsync(int maxRuns, CancellationToken cancellationToken)
    {
        _stuckQueues.Clear();
        int runs = 0;
        for (int before = -1; runs > before; )
        {
            before = runs;
            IReadOnlyList<QueueInfo> all = await client.Administration.GetQueuesAsync(cancellationToken).ConfigureAwait(false);
            foreach (QueueInfo queue in all.Where(queue => queue.Counts.Ready > 0 && !_stuckQueues.Contains(queue.Name)))
            {
                JobHandlers? handlers = queues.FirstOrDefault(each => each.Queue == queue.Name);
                // A dead letter queue usually has no handler, because it keeps its jobs for an operator.
                if (handlers is null && all.Any(other => other.Settings.DeadLetterQueue == queue.Name))
                    continue;
                if (await TryRunNextAsync(queue.Name, handlers, runs, maxRuns, cancellationToken).ConfigureAwait(false))
                    runs++;
            }
        }

        return runs;
    }

    /// <summary>Stores the progress of the running job, which a worker would send only after a delay.</summary>
    public Task ReportProgressAsync() =>
        _running is { Progress: { } progress } running
            ? client.Leases.ExtendAsync(new Extend(running.Token, Lease, progress))
            : Task.CompletedTask;

    private async Task<bool> TryRunNextAsync(
        string queue,
        JobHandlers? handlers,
        int runs,
        int maxRuns,
        CancellationToken cancellationToken
    )
    {
        WorkerOptions options = _options.GetValueOrDefault(queue) ?? new() { Queues = [queue], Name = Name };
        options = options with { LeaseDuration = Lease, ExtendInterval = ExtendInterval };
        var request = new LeaseRequest([queue]) { LeaseDuration = Lease, Worker = options.Name };
        if (await client.Leases.LeaseAsync(request, cancellationToken).ConfigureAwait(false) is not [var job])
            return false;
        JobHandler? handler = FindHandler(handlers, job);
        if (handler is null || runs >= maxRuns)
        {
            await client.Leases.ReleaseAsync(new Release(job.Lease!.Token!), CancellationToken.None).ConfigureAwait(false);
            throw new InvalidOperationException(
                handler is null
                    ? $"No handler is registered for jobs of type {job.Type ?? "null"} in queue {queue}."
                    : $"Job {job.Id} in queue {queue} is still due after {runs} runs. If jobs reschedule themselves or enqueue "
                        + "their successors forever, give them a delay. Otherwise, raise TestQueue.MaxRuns."
            );
        }

        var worker = new Worker(client, options, (running, token) => HandleAsync(handler, running, token));
        await worker.RunLeasedAsync(job, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return true;
    }

    private JobHandler? FindHandler(JobHandlers? handlers, JobInfo job)
    {
        if (services.GetServices<IFrameworkWorker>().FirstOrDefault(worker => worker.Accepts(job)) is { } framework)
            return framework.HandleAsync;
        return handlers?.Find(job.Type) is { } handler
            ? (running, token) => JobHandlers.HandleAsync(handler, services, running, token)
            : null;
    }

    private async Task<JobOutcome> HandleAsync(JobHandler handler, RunningJob running, CancellationToken cancellationToken)
    {
        _running = running;
        ((JobRun)running.Owner!).HasTestClock = true;
        try
        {
            JobOutcome outcome = await handler(running, cancellationToken).ConfigureAwait(false);
            if (outcome is JobOutcome.Return { Wait: null, Delay: null or { Ticks: <= 0 } })
                _stuckQueues.Add(running.Job.Queue);
            return outcome;
        }
        finally
        {
            // Otherwise the stored progress would depend on how long the handler took in real time.
            await ReportProgressAsync().ConfigureAwait(false);
            _running = null;
        }
    }
}
