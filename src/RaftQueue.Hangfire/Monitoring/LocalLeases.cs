using System.Collections.Concurrent;
using RaftQueue.Client;
using RaftQueue.Client.Workers;

namespace RaftQueue.Hangfire;

/// <summary>
/// Tracks which of the jobs that this process has leased are really running. A worker that prefetches also holds jobs that have
/// not started or have just ended. If those counted as Processing, jobs that yield to a running duplicate would all yield to
/// each other, even on a server with one worker.
/// </summary>
internal sealed class LocalLeases(RaftQueueClient client)
{
    private static readonly TimeSpan OutcomePollInterval = TimeSpan.FromMilliseconds(5);

    private readonly ConcurrentDictionary<string, bool> _servers = new(StringComparer.Ordinal);

    /// <summary>Has an entry from the start of a run until its outcome has been reported.</summary>
    private readonly ConcurrentDictionary<(string Id, long? Fence), bool> _isRunning = new();

    /// <summary>Wraps the handler of a server, which must call <see cref="OnReported"/> for each job that it has run.</summary>
    public JobHandler Track(string serverId, JobHandler handler)
    {
        _servers[serverId] = true;
        return async (running, cancellationToken) =>
        {
            _isRunning[KeyOf(running.Job)] = true;
            try
            {
                return await handler(running, cancellationToken).ConfigureAwait(false);
            }
            finally
            {
                _isRunning.TryUpdate(KeyOf(running.Job), newValue: false, comparisonValue: true);
            }
        };
    }

    public void OnReported(JobInfo job) => _isRunning.TryRemove(KeyOf(job), out _);

    /// <summary>
    /// Returns a prefetched job as ready, a job whose run has ended with its outcome, and any other job unchanged. Returns null
    /// if the job has been removed. The wait for an outcome ends with the lease at the latest.
    /// </summary>
    public async Task<JobInfo?> ResolveAsync(JobInfo? job)
    {
        while (job is { State: JobState.Leased, CancelRequested: false, Lease.Worker: { } name } && _servers.ContainsKey(name))
        {
            (string Id, long? Fence) key = KeyOf(job);
            bool hasStarted = _isRunning.TryGetValue(key, out bool isRunning);
            if (isRunning)
                break;
            if (hasStarted)
                await BlockingCalls.DelayAsync(OutcomePollInterval, CancellationToken.None).ConfigureAwait(false);

            // The entry is also missing if the job has finished since it was read, but then its lease has ended.
            job = await client.GetJobAsync(job.Id).ConfigureAwait(false);
            if (!hasStarted && job is { State: JobState.Leased, CancelRequested: false } && KeyOf(job) == key)
                return job with { State = JobState.Ready, Attempts = [.. job.Attempts.SkipLast(1)] };
        }

        return job;
    }

    private static (string Id, long? Fence) KeyOf(JobInfo job) => (job.Id, job.Lease?.Fence);
}
