using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Import.Sources;
using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// Imports jobs in batches, in queue order. Each batch is atomically removed from Redis once the cluster has stored it. If the
/// import stops before the removal, the next import finds the same jobs, and the cluster deduplicates them by their unique keys.
/// </summary>
internal sealed class Mover(IDatabase redis, Source source, string sourceName, RaftQueueClient client, ImportOptions options)
{
    private const int BatchJobs = 500;
    private const int MostReasons = 10;
    private static readonly TimeSpan KeepDead = TimeSpan.FromDays(180); // The same retention as Sidekiq.

    private readonly SortedDictionary<string, QueueTally> _tallies = new(StringComparer.Ordinal);
    private long _seen;
    private long _total;

    public async Task<IReadOnlyDictionary<string, QueueTally>> RunAsync()
    {
        IEnumerable<Place> places = (await source.FindPlacesAsync().ConfigureAwait(false)).Where(place => place.Queue is null || IsWanted(place.Queue));
        var found = new List<(Place Place, long Length)>();
        foreach (Place place in places) found.Add((place, await LengthAsync(place).ConfigureAwait(false)));
        _total = found.Sum(static one => one.Length);
        foreach ((Place place, long length) in found) await MoveAsync(place, length).ConfigureAwait(false);
        return _tallies;
    }

    /// <summary>
    /// Imports at most <paramref name="length"/> entries, the initial length, so that active producers cannot keep the import
    /// running forever.
    /// </summary>
    private async Task MoveAsync(Place place, long length)
    {
        string? counter = source.HasIds ? null : await CounterAsync(place).ConfigureAwait(false);
        long staying = 0;
        while (length > 0)
        {
            IReadOnlyList<Entry> entries = await ReadAsync(place, staying, Math.Min(length, BatchJobs), counter).ConfigureAwait(false);
            if (entries.Count == 0) return;
            length -= entries.Count;
            var moved = new List<FoundJob>();
            IEnumerable<FoundJob> jobs = (await source.ReadAsync(place, entries).ConfigureAwait(false)).Where(job => job.IsJob && IsWanted(job.Queue));
            foreach (IGrouping<string, FoundJob> queue in jobs.GroupBy(static job => job.Queue, StringComparer.Ordinal))
                await TakeAsync(place, queue, moved).ConfigureAwait(false);
            bool isRemoved = options is { Delete: true, DryRun: false } && moved.Count > 0
                && await RemoveAsync(place, moved, counter, entries[0].Number - staying, staying + entries.Count).ConfigureAwait(false);
            staying += entries.Count - (isRemoved ? moved.Count : 0);
            options.OnProgress?.Invoke(_seen += entries.Count, _total);
        }
    }

    private bool IsWanted(string queue) => options.Queues.Count == 0 || options.Queues.Contains(queue, StringComparer.Ordinal);

    private QueueTally TallyOf(string queue) => _tallies.TryGetValue(queue, out QueueTally? tally) ? tally : _tallies[queue] = new QueueTally();

    /// <summary>Enqueues the jobs of one queue, and adds those that the cluster has stored to <paramref name="moved"/>.</summary>
    private async Task TakeAsync(Place place, IGrouping<string, FoundJob> queue, List<FoundJob> moved)
    {
        QueueTally tally = TallyOf(queue.Key);
        tally.HasPriorities |= place.HasPriorities;
        foreach (FoundJob job in queue.Where(static job => job.Stays is not null)) Stay(tally, job, job.Stays!);
        foreach (FoundJob job in queue.Where(static job => job.Schedule is not null))
        {
            if (!options.DryRun && await RefusalOfAsync(job).ConfigureAwait(false) is { } reason)
            {
                Stay(tally, job, reason);
                continue;
            }

            tally.Schedules++;
            moved.Add(job);
        }

        FoundJob[] jobs = [.. queue.Where(static job => job.Job is not null)];
        if (options.DryRun) Array.ForEach(jobs, job => tally[job.Kind]++);
        else if (jobs.Length > 0) await EnqueueAsync(tally, jobs, moved).ConfigureAwait(false);
    }

    private static void Stay(QueueTally tally, FoundJob job, string reason)
    {
        // Some reasons include the size of the job, so the number of distinct reasons must be capped.
        if (tally.Staying.Count >= MostReasons && !tally.Staying.ContainsKey(reason)) reason = "has another problem";
        StayingJobs others = tally.Staying.TryGetValue(reason, out StayingJobs known) ? known : new StayingJobs(0, job.Id);
        tally.Staying[reason] = others with { Count = others.Count + 1 };
    }

    private async Task<string?> RefusalOfAsync(FoundJob job)
    {
        try
        {
            await client.PutScheduleAsync($"{job.Queue}:{job.Id}", job.Schedule!).ConfigureAwait(false);
            return null;
        }
        catch (RaftQueueException exception) when (exception.Code == "invalid_request")
        {
            return $"belongs to a schedule that was rejected: {(exception.Errors.Count > 0 ? exception.Errors[0].Detail : exception.Message)}";
        }
    }

    /// <summary>Enqueues the jobs, skipping those that the cluster rejects.</summary>
    private async Task EnqueueAsync(QueueTally tally, FoundJob[] jobs, List<FoundJob> moved)
    {
        IReadOnlyList<EnqueuedJob> enqueued;
        try
        {
            enqueued = await client.EnqueueBatchAsync(source.NameHere(jobs[0].Queue), [.. jobs.Select(ToNewJob)]).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code is "invalid_request" or "payload_too_large")
        {
            await LeaveOutAsync(tally, jobs, moved, exception).ConfigureAwait(false);
            return;
        }

        for (int i = 0; i < jobs.Length; i++)
        {
            // If a trial import was purged from the cluster, the original jobs must not be deleted from Redis.
            if (enqueued[i] is { Duplicate: true, State: JobState.Cancelled })
            {
                Stay(tally, jobs[i], "was imported before, and then cancelled or deleted in the cluster");
                continue;
            }

            if (enqueued[i].Duplicate) tally.Known++;
            else tally[jobs[i].Kind]++;
            moved.Add(jobs[i]);
        }
    }

    /// <summary>
    /// Enqueues the valid jobs of a rejected batch. If the response does not identify the invalid jobs, the batch is bisected.
    /// </summary>
    private async Task LeaveOutAsync(QueueTally tally, FoundJob[] jobs, List<FoundJob> moved, RaftQueueException exception)
    {
        Dictionary<int, string> refused = RefusedIn(exception);
        bool isAboutTheQueue = exception.Code == "invalid_request" && exception.Errors.Count == 0;
        if (refused.Count == 0 && jobs.Length > 1 && !isAboutTheQueue)
        {
            await EnqueueAsync(tally, jobs[..(jobs.Length / 2)], moved).ConfigureAwait(false);
            await EnqueueAsync(tally, jobs[(jobs.Length / 2)..], moved).ConfigureAwait(false);
            return;
        }

        for (int i = 0; i < jobs.Length; i++)
        {
            if (refused.Count == 0 || refused.ContainsKey(i)) Stay(tally, jobs[i], "was rejected: " + refused.GetValueOrDefault(i, exception.Message));
        }

        FoundJob[] others = refused.Count == 0 ? [] : [.. jobs.Where((_, i) => !refused.ContainsKey(i))];
        if (others.Length > 0) await EnqueueAsync(tally, others, moved).ConfigureAwait(false);
    }

    private NewJob ToNewJob(FoundJob job) => job.Job! with { Source = "import from " + sourceName, KeepDead = KeepDead };

    /// <summary>Returns the errors in a response, keyed by the job's index in the batch.</summary>
    private static Dictionary<int, string> RefusedIn(RaftQueueException exception)
    {
        var refused = new Dictionary<int, string>();
        foreach (RequestError error in exception.Errors)
        {
            if (error.Pointer.Split('/') is ["", "jobs", var index, ..] && int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out int i))
                refused.TryAdd(i, error.Detail);
        }

        return refused;
    }

    private Task<long> LengthAsync(Place place) => place.Next == End.Lowest ? redis.SortedSetLengthAsync(place.Key) : redis.ListLengthAsync(place.Key);

    /// <summary>Reads the next entries, after those that remain in Redis.</summary>
    private async Task<IReadOnlyList<Entry>> ReadAsync(Place place, long staying, long count, string? counter)
    {
        long last = staying + count - 1;
        if (place.Next == End.Lowest)
        {
            SortedSetEntry[] scored = await redis.SortedSetRangeByRankWithScoresAsync(place.Key, staying, last).ConfigureAwait(false);
            return [.. scored.Select(static entry => new Entry(entry.Element, entry.Score))];
        }

        if (place.Next == End.Right)
        {
            RedisValue[] backwards = await redis.ListRangeAsync(place.Key, -last - 1, -staying - 1).ConfigureAwait(false);
            return [.. backwards.Reverse().Select(static value => new Entry(value))];
        }

        if (counter is null) return [.. (await redis.ListRangeAsync(place.Key, staying, last).ConfigureAwait(false)).Select(static value => new Entry(value))];

        // Read the counter and the entries in one transaction, so that the sequence numbers match the entries.
        ITransaction step = redis.CreateTransaction();
        Task<RedisValue> removed = step.StringGetAsync(counter);
        Task<RedisValue[]> values = step.ListRangeAsync(place.Key, staying, last);
        await step.ExecuteAsync().ConfigureAwait(false);
        long first = (long)await removed.ConfigureAwait(false) + staying;
        return [.. (await values.ConfigureAwait(false)).Select((value, i) => new Entry(value, Number: first + i))];
    }

    /// <summary>
    /// Returns the key of a counter for sources without job ids. A job's sequence number is the counter plus its position in the
    /// list. The counter is stored in Redis and advances in the transaction that removes jobs. It is initialized from the current
    /// time, so that a recreated counter never reuses a number.
    /// </summary>
    private async Task<string> CounterAsync(Place place)
    {
        string key = "raftqueue:import:" + place.Key;
        if (!options.DryRun) await redis.StringSetAsync(key, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000, FoundJob.Window, When.NotExists).ConfigureAwait(false);
        return key;
    }

    /// <summary>Atomically removes imported jobs from Redis.</summary>
    /// <param name="place">The collection to remove them from.</param>
    /// <param name="moved">The jobs that the cluster has stored.</param>
    /// <param name="counter">The counter key, for sources without job ids.</param>
    /// <param name="count">
    /// The counter's value when the jobs were numbered. If a concurrent import has changed it, this returns false.
    /// </param>
    /// <param name="passed">How many sequence numbers have been used.</param>
    private async Task<bool> RemoveAsync(Place place, List<FoundJob> moved, string? counter, long count, long passed)
    {
        ITransaction step = redis.CreateTransaction();
        if (counter is not null)
        {
            step.AddCondition(Condition.StringEqual(counter, count));
            _ = step.StringIncrementAsync(counter, passed);
        }

        foreach (FoundJob job in moved)
        {
            if (place.Next == End.Lowest) _ = step.SortedSetRemoveAsync(place.Key, job.Entry.Value);
            else _ = step.ListRemoveAsync(place.Key, job.Entry.Value, place.Next == End.Left ? 1 : -1);
            if (job.Keys.Count > 0) _ = step.KeyDeleteAsync([.. job.Keys.Select(static key => (RedisKey)key)]);
            source.Remove(step, place, job);
        }

        return await step.ExecuteAsync().ConfigureAwait(false);
    }
}
