using Hangfire.Logging;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>
/// Holds the permit of a limit for a job that was enqueued without that limit. A job's limits cannot be changed, so this leases
/// an empty job that has the limit, in a queue of its own. A crash frees the permit when that lease expires.
/// </summary>
/// <remarks>Replacing the job would change its id and lose its continuations.</remarks>
internal sealed class BorrowedPermit : IDisposable
{
    /// <summary>How soon the empty job is replaced if it was lost, for example with the response to its lease.</summary>
    private static readonly TimeSpan EnqueueInterval = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource _granted = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<JobOutcome> _returned = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly RaftQueueClient _client;
    private readonly string _queue;
    private readonly Task _worker;

    private BorrowedPermit(RaftQueueClient client, string queue)
    {
        (_client, _queue) = (client, queue);
        var options = new WorkerOptions
        {
            Queues = [queue],
            Concurrency = 1,
            MaxJobs = 1,
        };
        _worker = new Worker(client, options, HoldAsync).RunAsync(_stop.Token);
    }

    /// <summary>Blocks until the limit has a free permit.</summary>
    /// <param name="queue">The same for each attempt of a job, which then takes over the empty job of a crashed one.</param>
    public static BorrowedPermit Acquire(RaftQueueClient client, string queue, string limit, CancellationToken cancellationToken)
    {
        var empty = new NewJob
        {
            Type = "Hangfire.Lock",
            Limits = [limit],
            Unique = new(limit) { Until = UniqueUntil.Leased },
            MaxAttempts = 1,
            Keep = TimeSpan.Zero,
            KeepDead = TimeSpan.Zero,
        };
        var permit = new BorrowedPermit(client, queue);
        try
        {
            Task[] ends = [permit._granted.Task, permit._worker];
            do Blocking.Wait(() => client.EnqueueAsync(queue, empty, cancellationToken: cancellationToken));
            while (Task.WaitAny(ends, (int)EnqueueInterval.TotalMilliseconds, cancellationToken) < 0);
            return permit._granted.Task.IsCompleted
                ? permit
                : throw new InvalidOperationException(
                    $"The job could not wait for the limit {limit}.",
                    permit._worker.Exception?.InnerException
                );
        }
        catch
        {
            permit.Dispose();
            throw;
        }
    }

    /// <summary>Does not throw if the cluster is unavailable, because that would fail a job that has finished.</summary>
    public void Dispose()
    {
        if (_returned.Task.IsCompleted)
            return;
        _stop.Cancel();
        _returned.SetResult(JobOutcome.Done());
        Task.WaitAny(_worker);
        _stop.Dispose();
        try
        {
            Blocking.Wait(() => _client.Administration.ForceDeleteQueueAsync(_queue));
        }
        catch (RaftQueueException exception)
        {
            LogProvider.GetLogger("RaftQueue.Hangfire").WarnException($"The queue {_queue} could not be deleted.", exception);
        }
    }

    private Task<JobOutcome> HoldAsync(RunningJob running, CancellationToken cancellationToken)
    {
        _granted.TrySetResult();
        return _returned.Task;
    }
}
