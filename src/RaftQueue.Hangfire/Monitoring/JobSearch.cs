using System.Collections.Concurrent;
using Hangfire.States;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire;

/// <summary>
/// Finds jobs by their state in Hangfire. The cluster's own counts and order cannot be used, because they include other
/// producers' jobs, regard some continuations as dead, and follow creation instead of the last state change.
/// </summary>
internal sealed class JobSearch(RaftQueueClient client, LocalLeases leases)
{
    private const int MinSortBatch = 1000;

    /// <summary>Keeps most other jobs off the network. Only parsing the payload is conclusive.</summary>
    private static readonly JobFilter Candidates = new() { PayloadContains = "\"parameterTypes\"" };

    private readonly ConcurrentDictionary<string, bool> _knownQueues = new(StringComparer.Ordinal);

    /// <summary>Returns null if the job does not exist, or is not a Hangfire job.</summary>
    public async Task<MonitoredJob?> FindAsync(string id) =>
        await ClassifyAsync(await client.GetJobAsync(id).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Returns a page of the jobs in a state, and the number of all of them.</summary>
    public async Task<(List<MonitoredJob> Page, long Total)> PageAsync(string state, string? queue, int from, int count)
    {
        int end = (int)Math.Min((long)from + count, int.MaxValue);
        List<MonitoredJob> jobs = [];
        long total = 0;
        await foreach (MonitoredJob job in ListAsync(StatesOf(state), queue).ConfigureAwait(false))
        {
            if (job.State != state)
                continue;
            total++;
            jobs.Add(job);

            // Memory depends on the end of the page, not on the number of jobs.
            if (jobs.Count > (2L * end) + MinSortBatch)
                jobs = [.. Sort(jobs, state).Take(end)];
        }

        return ([.. Sort(jobs, state).Take(end).Skip(from)], total);
    }

    /// <summary>Lists the Hangfire jobs that have one of these states in the cluster. Null matches any state or queue.</summary>
    public async IAsyncEnumerable<MonitoredJob> ListAsync(JobState[]? states, string? queue)
    {
        JobFilter filter = states is null ? Candidates : Candidates with { States = states };
        if (queue is not null)
            filter = filter with { Queue = queue };
        await foreach (JobInfo listed in client.Administration.ListJobsAsync(filter).ConfigureAwait(false))
        {
            if (await ClassifyAsync(listed).ConfigureAwait(false) is { } job)
                yield return job;
        }
    }

    /// <summary>Returns the existing queues in which a Hangfire job has been seen, ordered by name.</summary>
    public async Task<List<QueueInfo>> QueuesAsync()
    {
        List<QueueInfo> queues = [];
        foreach (QueueInfo queue in await client.Administration.GetQueuesAsync().ConfigureAwait(false))
        {
            if (
                _knownQueues.ContainsKey(queue.Name) || await ListAsync(states: null, queue.Name).AnyAsync().ConfigureAwait(false)
            )
                queues.Add(queue);
        }

        return [.. queues.OrderBy(queue => queue.Name, StringComparer.Ordinal)];
    }

    /// <summary>Returns the states that a job can have in the cluster while it has the given state in Hangfire.</summary>
    private static JobState[] StatesOf(string state) =>
        state switch
        {
            "Enqueued" => [JobState.Ready, JobState.Blocked, JobState.Leased],
            "Scheduled" => [JobState.Scheduled],
            "Processing" => [JobState.Leased],
            "Succeeded" => [JobState.Succeeded],
            "Failed" => [JobState.Dead],
            "Deleted" => [JobState.Cancelled, JobState.Leased, JobState.Dead],
            _ => [JobState.Blocked, JobState.Dead, JobState.Scheduled, JobState.Ready, JobState.Leased],
        };

    private static IEnumerable<MonitoredJob> Sort(List<MonitoredJob> jobs, string state) =>
        state is "Succeeded" or "Failed" or "Deleted"
            ? jobs.OrderByDescending(job => job.Since).ThenByDescending(job => job.Job.Id, StringComparer.Ordinal)
            : jobs.OrderBy(job => job.Since);

    private async Task<MonitoredJob?> ClassifyAsync(JobInfo? job)
    {
        if (job is null || StoredJob.PayloadOf(job) is not { } payload)
            return null;
        _knownQueues.TryAdd(job.Queue, true);
        if (Continuations.IsBlockedByParent(job))
            return new MonitoredJob(job, payload, AwaitingState.StateName);

        // A listing omits the parent, on which the state of these continuations depends.
        bool mayAwait =
            Continuations.DiedWithParent(job)
            || (!job.IsFinished && payload.Parameters?.GetValueOrDefault(JobParameters.WaitingState) == AwaitingState.StateName);
        if (mayAwait && job.Dependencies is [])
            job = await client.GetJobAsync(job.Id).ConfigureAwait(false);
        return await leases.ResolveAsync(job).ConfigureAwait(false) is { } current
            ? new MonitoredJob(current, payload, await Continuations.StateNameAsync(client, current).ConfigureAwait(false))
            : null;
    }
}
