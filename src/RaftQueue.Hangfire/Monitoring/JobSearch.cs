using System.Collections.Concurrent;
using System.Text.Json;
using Hangfire.States;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Hangfire;

/// <summary>Finds and counts jobs by their state in Hangfire.</summary>
/// <remarks>A Hangfire job is recognized by its payload, because an operator can change its tags.</remarks>
internal sealed class JobSearch(RaftQueueClient client, LocalLeases leases)
{
    private const int MaxPageSize = 1000;
    private const int QueueSampleSize = 100;
    private const int ResampleAfterMs = 60_000;

    /// <summary>Keeps most other jobs off the network. Only parsing the payload is conclusive.</summary>
    private static readonly JobFilter Candidates = new() { PayloadContains = "\"parameterTypes\"" };

    private static readonly JobFilter ContinuationCandidates = new()
    {
        PayloadContains = $"\"{JobParameters.WaitingState}\":\"{AwaitingState.StateName}\"",
    };

    private readonly ConcurrentDictionary<string, bool> _knownQueues = new(StringComparer.Ordinal);

    /// <summary>The queues whose sample had only other jobs, each with the tick count of that sample.</summary>
    private readonly ConcurrentDictionary<string, long> _foreignQueues = new(StringComparer.Ordinal);

    /// <summary>Returns null if the job does not exist, or is not a Hangfire job.</summary>
    public async Task<MonitoredJob?> FindAsync(string id) =>
        await ClassifyAsync(await StoredJob.FindAsync(client, id).ConfigureAwait(false)).ConfigureAwait(false);

    /// <summary>Returns a page of the jobs in a state, in the order of creation, which is reversed for finished jobs.</summary>
    public async Task<List<MonitoredJob>> PageAsync(string state, string? queue, int from, int count)
    {
        // A search for text reads every payload in the state, which pays off only if it excludes many jobs.
        if (queue is null)
            await QueuesAsync().ConfigureAwait(false);
        JobFilter filter =
            state == AwaitingState.StateName ? ContinuationCandidates
            : queue is null && !_foreignQueues.IsEmpty ? Candidates
            : new();
        bool newestFirst = state is "Succeeded" or "Failed" or "Deleted";
        return await ListAsync(filter with { States = StatesOf(state) }, queue, newestFirst, (long)from + count)
            .Where(job => job.State == state)
            .Skip(from)
            .Take(count)
            .ToListAsync()
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Counts the jobs in the given states, in one queue or in all of Hangfire's. The queues' counters are corrected for the two
    /// kinds of jobs that Hangfire sees differently: leased jobs, which may be prefetched or deleted, and dead continuations.
    /// </summary>
    public async Task<(Dictionary<string, long> Counts, List<QueueInfo> Queues)> CountAsync(string? queue, params string[] states)
    {
        // This comes first, because it waits for the outcomes that this process has yet to report.
        List<MonitoredJob> started = states.Any(state => state is "Enqueued" or "Processing" or "Deleted")
            ? await ListAsync(Candidates with { States = [JobState.Leased] }, queue, newestFirst: false, MaxPageSize)
                .Where(job => job.Job.State == JobState.Leased)
                .ToListAsync()
                .ConfigureAwait(false)
            : [];
        List<QueueInfo> queues = await QueuesAsync(queue).ConfigureAwait(false);
        (long awaiting, long deleted) =
            Sum(counts => counts.Dead) > 0 && states.Any(state => state is "Failed" or "Awaiting" or "Deleted")
                ? await CountDeadContinuationsAsync(queues).ConfigureAwait(false)
                : default;
        return (states.ToDictionary(state => state, CountOf, StringComparer.Ordinal), queues);

        long CountOf(string state) =>
            state switch
            {
                "Enqueued" => Sum(counts => counts.Ready) + Math.Max(0, Sum(counts => counts.Leased) - started.Count),
                "Scheduled" => Sum(counts => counts.Scheduled),
                "Processing" => started.Count(job => job.State == state),
                "Succeeded" => Sum(counts => counts.Succeeded),
                "Failed" => Math.Max(0, Sum(counts => counts.Dead) - awaiting - deleted),
                "Deleted" => Sum(counts => counts.Cancelled) + started.Count(job => job.State == state) + deleted,
                _ => Sum(counts => counts.Blocked) + awaiting,
            };

        long Sum(Func<JobCounts, long> count) => queues.Sum(each => count(each.Counts));
    }

    /// <summary>Returns the named queue, or else the queues in which a Hangfire job has been seen, ordered by name.</summary>
    public async Task<List<QueueInfo>> QueuesAsync(string? name = null)
    {
        if (name is not null)
            return await client.Administration.GetQueueAsync(name).ConfigureAwait(false) is { } named ? [named] : [];
        long now = Environment.TickCount64;
        foreach (KeyValuePair<string, long> stale in _foreignQueues.Where(each => now - each.Value > ResampleAfterMs))
            _foreignQueues.TryRemove(stale);
        List<QueueInfo> queues = [];
        foreach (QueueInfo queue in await client.Administration.GetQueuesAsync().ConfigureAwait(false))
        {
            if (_knownQueues.ContainsKey(queue.Name) || await HasRecentJobAsync(queue.Name).ConfigureAwait(false))
            {
                _knownQueues.TryAdd(queue.Name, true);
                queues.Add(queue);
            }
        }

        return [.. queues.OrderBy(queue => queue.Name, StringComparer.Ordinal)];
    }

    /// <summary>Counts the jobs that died with a parent, by the states of <see cref="Continuations.StateNameAsync"/>.</summary>
    private async Task<(long Awaiting, long Deleted)> CountDeadContinuationsAsync(List<QueueInfo> queues)
    {
        HashSet<string> names = [.. queues.Select(queue => queue.Name)];
        using JsonDocument counted = await client.Api.GetJsonAsync("v1/stats/dependents").ConfigureAwait(false);
        return (Sum("dead") - Sum("orphaned"), Sum("orphaned"));

        long Sum(string field) =>
            counted
                .RootElement.GetProperty("queues")
                .EnumerateArray()
                .Where(queue => names.Contains(queue.GetProperty("name").GetString()!))
                .Sum(queue => queue.GetProperty(field).GetInt64());
    }

    /// <summary>Samples a queue, because proving that it has no Hangfire job would read all of its payloads.</summary>
    private async Task<bool> HasRecentJobAsync(string queue)
    {
        if (_foreignQueues.ContainsKey(queue))
            return false;

        // Finding the newest jobs examines the whole queue, while a page in the order of the states costs only its size.
        string path = $"v1/jobs?limit={QueueSampleSize}&order=state{new JobFilter { Queue = queue }.ToQuery()}";
        Page first = await client.Api.PagesAsync(path, CancellationToken.None).FirstAsync().ConfigureAwait(false);
        if (first.Jobs!.Any(job => StoredJob.PayloadOf(job) is not null))
            return true;
        List<JobInfo> sample = await ReadAsync(new() { Queue = queue }, newestFirst: true, QueueSampleSize)
            .Take(QueueSampleSize)
            .ToListAsync()
            .ConfigureAwait(false);
        if (sample.Exists(job => StoredJob.PayloadOf(job) is not null))
            return true;
        if (sample.Count > 0)
            _foreignQueues[queue] = Environment.TickCount64;
        return false;
    }

    private async IAsyncEnumerable<MonitoredJob> ListAsync(JobFilter filter, string? queue, bool newestFirst, long wanted)
    {
        if (queue is not null)
            filter = filter with { Queue = queue };
        await foreach (JobInfo listed in ReadAsync(filter, newestFirst, wanted).ConfigureAwait(false))
        {
            if (await ClassifyAsync(listed).ConfigureAwait(false) is { } job)
                yield return job;
        }
    }

    /// <summary>Reads <paramref name="wanted"/> jobs, and then ever larger pages while the caller needs more.</summary>
    private async IAsyncEnumerable<JobInfo> ReadAsync(JobFilter filter, bool newestFirst, long wanted)
    {
        for (string? cursor = ""; cursor is not null; )
        {
            long limit = Math.Clamp(wanted, 1, MaxPageSize);
            string path = $"v1/jobs?limit={limit}{(newestFirst ? "&order=newest" : "")}{filter.ToQuery()}{cursor}";
            Page page = await client.Api.PagesAsync(path, CancellationToken.None).FirstAsync().ConfigureAwait(false);
            foreach (JobInfo job in page.Jobs!)
                yield return job;
            wanted += page.Jobs.Count;
            cursor = page.Next is { } next ? "&cursor=" + Uri.EscapeDataString(next) : null;
        }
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

    private async Task<MonitoredJob?> ClassifyAsync(JobInfo? job)
    {
        if (job is null || UncommittedJob.Is(job) || StoredJob.PayloadOf(job) is not { } payload)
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
