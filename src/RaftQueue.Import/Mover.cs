using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Models;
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
    private const int MaxReasons = 20;

    private readonly SortedDictionary<string, QueueTally> _tallies = new(StringComparer.Ordinal);
    private readonly ScheduleCheck _scheduleCheck = new(options.Occurrences);

    // The imported schedules, and whether each replaces the run that the source has stored in advance.
    private readonly Dictionary<(string Queue, string Id), bool> _schedules = [];
    private TimeSpan? _keepDead;
    private long _seen;
    private long _total;

    public async Task<ImportReport> RunAsync()
    {
        _keepDead = await DeadJobRetention.ForAsync(client).ConfigureAwait(false);
        List<UnreadData> unread = [.. await source.FindUnreadAsync().ConfigureAwait(false)];
        unread.AddRange(await new KeyAudit(redis, source, IsWanted).RunAsync(unread).ConfigureAwait(false));
        // Settings come first, so that no worker can lease a job of a paused or limited queue too early.
        foreach (SourceQueue queue in (await source.FindQueuesAsync().ConfigureAwait(false)).Where(one => IsWanted(one.Name)))
            await ApplySettingsAsync(queue, unread).ConfigureAwait(false);
        IEnumerable<RedisCollection> collections = await WantedCollectionsAsync().ConfigureAwait(false);
        var found = new List<(RedisCollection Place, long Length)>();
        foreach (RedisCollection collection in collections)
            found.Add((collection, await LengthAsync(collection).ConfigureAwait(false)));
        _total = found.Sum(static one => one.Length);
        foreach ((RedisCollection collection, long length) in found)
            await MoveAsync(collection, length).ConfigureAwait(false);
        return new ImportReport(_tallies, unread);
    }

    /// <summary>Returns whether the first batch of any collection holds a job of this source that the options select.</summary>
    public async Task<bool> HasJobsAsync()
    {
        foreach (RedisCollection collection in await WantedCollectionsAsync().ConfigureAwait(false))
        {
            IReadOnlyList<Entry> entries = await ReadAsync(collection, 0, BatchJobs, counter: null).ConfigureAwait(false);
            IReadOnlyList<SourceJob> jobs = await source.ReadAsync(collection, entries).ConfigureAwait(false);
            if (
                jobs.Any(job =>
                    job.IsJob && IsWanted(job.Queue) && job.SkipReason is not (SourceValues.NotUnderstood or SourceValues.NoData)
                )
            )
                return true;
        }

        return false;
    }

    private async Task<IEnumerable<RedisCollection>> WantedCollectionsAsync() =>
        (await source.FindCollectionsAsync().ConfigureAwait(false)).Where(one => one.Queue is null || IsWanted(one.Queue));

    private async Task ApplySettingsAsync(SourceQueue queue, List<UnreadData> unread)
    {
        if (queue.IsPaused)
            TallyOf(queue.Name).IsPaused = true;
        if (options.DryRun)
            return;
        string name = source.MapQueueName(queue.Name);
        try
        {
            if (queue.IsPaused)
                await client.Administration.PauseQueueAsync(name).ConfigureAwait(false);
            if (queue.Concurrency is not null || queue.Rate is not null)
                await client
                    .Administration.ChangeQueueAsync(
                        name,
                        new QueueSettings { Concurrency = queue.Concurrency, Rate = queue.Rate }
                    )
                    .ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == "invalid_request")
        {
            unread.Add(
                new UnreadData(queue.Key, $"settings of the queue {queue.Name} that were rejected: {DetailOf(exception)}")
            );
        }
    }

    /// <summary>
    /// Imports at most <paramref name="length"/> entries, the initial length, so that active producers cannot keep the import
    /// running forever.
    /// </summary>
    private async Task MoveAsync(RedisCollection collection, long length)
    {
        string? counter = source.HasIds ? null : await CounterAsync(collection).ConfigureAwait(false);
        long skipped = 0;
        while (length > 0)
        {
            IReadOnlyList<Entry> entries = await ReadAsync(collection, skipped, Math.Min(length, BatchJobs), counter)
                .ConfigureAwait(false);
            if (entries.Count == 0)
                return;
            length -= entries.Count;
            var moved = new List<SourceJob>();
            IEnumerable<SourceJob> jobs = (await source.ReadAsync(collection, entries).ConfigureAwait(false)).Where(job =>
                job.IsJob && IsWanted(job.Queue)
            );
            foreach (IGrouping<string, SourceJob> queue in jobs.GroupBy(static job => job.Queue, StringComparer.Ordinal))
                await ImportBatchAsync(collection, queue, moved).ConfigureAwait(false);
            bool isRemoved =
                options is { Delete: true, DryRun: false }
                && moved.Count > 0
                && await RemoveAsync(collection, moved, counter, entries[0].Number - skipped, skipped + entries.Count)
                    .ConfigureAwait(false);
            skipped += entries.Count - (isRemoved ? moved.Count : 0);
            options.OnProgress?.Invoke(_seen += entries.Count, _total);
        }
    }

    /// <summary>Returns whether the options select a queue. An entry whose queue is unknown may belong to any.</summary>
    private bool IsWanted(string queue) =>
        options.Queues.Count == 0 || queue == SourceJob.UnknownQueue || options.Queues.Contains(queue, StringComparer.Ordinal);

    private QueueTally TallyOf(string queue)
    {
        if (_tallies.TryGetValue(queue, out QueueTally? tally))
            return tally;
        string name = queue == SourceJob.UnknownQueue ? queue : source.MapQueueName(queue);
        return _tallies[queue] = new QueueTally { RenamedTo = name == queue ? null : name };
    }

    /// <summary>Enqueues the jobs of one queue, and adds those that the cluster has stored to <paramref name="moved"/>.</summary>
    private async Task ImportBatchAsync(RedisCollection collection, IGrouping<string, SourceJob> queue, List<SourceJob> moved)
    {
        QueueTally tally = TallyOf(queue.Key);
        tally.HasPriorities |= collection.HasPriorities;
        int movedBefore = moved.Count;
        var jobs = new List<SourceJob>();
        foreach (SourceJob job in queue.Select(_scheduleCheck.Apply))
        {
            if (job.SkipReason is not null)
                Skip(tally, job, job.SkipReason);
            else if (job.Schedule is not null)
                await ImportScheduleAsync(tally, job, moved).ConfigureAwait(false);
            else if (job.Job is null)
                CountDropped(tally, job);
            else if (job.NextRunOf is null)
                jobs.Add(job);
            else if (!_schedules.TryGetValue((job.Queue, job.NextRunOf), out bool isReplaced))
                Skip(tally, job, "is the next run of a schedule that was not moved"); // The source's schedule ends without it.
            else if (!isReplaced)
                jobs.Add(job);
        }

        if (options.DryRun)
        {
            jobs.ForEach(job => tally[job.Kind]++);
            moved.AddRange(jobs);
        }
        else if (jobs.Count > 0)
        {
            await EnqueueAsync(tally, [.. jobs], moved).ConfigureAwait(false);
        }

        foreach (SourceJob job in moved.Skip(movedBefore))
            CountDropped(tally, job);
    }

    private static void Skip(QueueTally tally, SourceJob job, string reason) =>
        Count(tally.Skipped, job, reason, "has another problem");

    private static void CountDropped(QueueTally tally, SourceJob job) =>
        job.Dropped.ForEach(property => Count(tally.Dropped, job, property, "other properties"));

    private static void Count(IDictionary<string, AffectedJobs> counts, SourceJob job, string text, string overflowText)
    {
        // Some texts include a job's size or field names and so differ for each job. Cap the number of distinct texts to keep the
        // report short.
        if (counts.Count >= MaxReasons && !counts.ContainsKey(text))
            text = overflowText;
        AffectedJobs others = counts.TryGetValue(text, out AffectedJobs known) ? known : new AffectedJobs(0, job.Id);
        counts[text] = others with { Count = others.Count + 1 };
    }

    private async Task ImportScheduleAsync(QueueTally tally, SourceJob job, List<SourceJob> moved)
    {
        bool replacesNextRun = job.Schedule!.Cron is not null && job.NextRunAt > DateTimeOffset.UtcNow; // a dry run's estimate
        try
        {
            if (!options.DryRun)
            {
                ScheduleInfo stored = await client.PutScheduleAsync($"{job.Queue}:{job.Id}", job.Schedule).ConfigureAwait(false);
                replacesNextRun = stored.NextRuns is [var first, ..] && first <= job.NextRunAt;
            }
        }
        catch (RaftQueueException exception) when (exception.Code is "invalid_request" or "payload_too_large" or "forbidden")
        {
            Skip(tally, job, "is a schedule that was rejected: " + DetailOf(exception));
            return;
        }

        tally.Schedules++;
        _schedules[(job.Queue, job.Id)] = replacesNextRun;
        moved.Add(job with { ReplacesNextRun = replacesNextRun });
    }

    private static string DetailOf(RaftQueueException exception) =>
        exception.Errors.Count > 0 ? exception.Errors[0].Detail : exception.Message;

    /// <summary>Enqueues the jobs, skipping those that the cluster rejects.</summary>
    private async Task EnqueueAsync(QueueTally tally, SourceJob[] jobs, List<SourceJob> moved)
    {
        IReadOnlyList<EnqueuedJob> enqueued;
        try
        {
            enqueued = await client
                .EnqueueBatchAsync(source.MapQueueName(jobs[0].Queue), [.. jobs.Select(ToNewJob)])
                .ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code is "invalid_request" or "payload_too_large")
        {
            await EnqueueValidJobsAsync(tally, jobs, moved, exception).ConfigureAwait(false);
            return;
        }
        catch (RaftQueueException exception) when (exception.Code == "forbidden")
        {
            // Dead jobs need the admin role, so the token may still be allowed to enqueue the others.
            SourceJob[] others = [.. jobs.Where(static job => job.Job!.State != JobState.Dead)];
            bool isMixed = others.Length > 0 && others.Length < jobs.Length;
            foreach (SourceJob job in jobs.Where(job => !isMixed || job.Job!.State == JobState.Dead))
                Skip(tally, job, "was rejected: " + exception.Message);
            if (isMixed)
                await EnqueueAsync(tally, others, moved).ConfigureAwait(false);
            return;
        }

        for (int i = 0; i < jobs.Length; i++)
        {
            // An earlier import added this job, but it has since been cancelled or purged in the cluster. Keep the original in
            // Redis, because it is the only remaining copy.
            if (enqueued[i] is { Duplicate: true, State: JobState.Cancelled })
            {
                Skip(tally, jobs[i], "was imported before, and then cancelled or deleted in the cluster");
                continue;
            }

            if (enqueued[i].Duplicate)
                tally.AlreadyImported++;
            else
                tally[jobs[i].Kind]++;
            moved.Add(jobs[i]);
        }
    }

    /// <summary>
    /// Enqueues the valid jobs of a rejected batch. If the response does not identify the invalid jobs, the batch is bisected.
    /// </summary>
    private async Task EnqueueValidJobsAsync(
        QueueTally tally,
        SourceJob[] jobs,
        List<SourceJob> moved,
        RaftQueueException exception
    )
    {
        Dictionary<int, string> rejected = ErrorsByIndex(exception);
        bool isQueueError = exception.Code == "invalid_request" && exception.Errors.Count == 0;
        if (rejected.Count == 0 && jobs.Length > 1 && !isQueueError)
        {
            await EnqueueAsync(tally, jobs[..(jobs.Length / 2)], moved).ConfigureAwait(false);
            await EnqueueAsync(tally, jobs[(jobs.Length / 2)..], moved).ConfigureAwait(false);
            return;
        }

        for (int i = 0; i < jobs.Length; i++)
        {
            if (rejected.Count == 0 || rejected.ContainsKey(i))
                Skip(tally, jobs[i], "was rejected: " + rejected.GetValueOrDefault(i, exception.Message));
        }

        SourceJob[] others = rejected.Count == 0 ? [] : [.. jobs.Where((_, i) => !rejected.ContainsKey(i))];
        if (others.Length > 0)
            await EnqueueAsync(tally, others, moved).ConfigureAwait(false);
    }

    private NewJob ToNewJob(SourceJob job) => job.Job! with { Source = "import from " + sourceName, KeepDead = _keepDead };

    /// <summary>Returns the errors in a response, keyed by the job's index in the batch.</summary>
    private static Dictionary<int, string> ErrorsByIndex(RaftQueueException exception)
    {
        var rejected = new Dictionary<int, string>();
        foreach (RequestError error in exception.Errors)
        {
            if (
                error.Pointer.Split('/') is ["", "jobs", var index, ..]
                && int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out int i)
            )
                rejected.TryAdd(i, error.Detail);
        }

        return rejected;
    }

    private Task<long> LengthAsync(RedisCollection collection) =>
        collection.Next == ReadEnd.Lowest ? redis.SortedSetLengthAsync(collection.Key) : redis.ListLengthAsync(collection.Key);

    /// <summary>
    /// Reads the next entries of a collection, skipping the first <paramref name="skipped"/>, which were already processed but
    /// remain in Redis.
    /// </summary>
    private async Task<IReadOnlyList<Entry>> ReadAsync(RedisCollection collection, long skipped, long count, string? counter)
    {
        long last = skipped + count - 1;
        if (collection.Next == ReadEnd.Lowest)
        {
            SortedSetEntry[] scored = await redis
                .SortedSetRangeByRankWithScoresAsync(collection.Key, skipped, last)
                .ConfigureAwait(false);
            return [.. scored.Select(static entry => new Entry(entry.Element, entry.Score))];
        }

        if (collection.Next == ReadEnd.Right)
        {
            RedisValue[] backwards = await redis.ListRangeAsync(collection.Key, -last - 1, -skipped - 1).ConfigureAwait(false);
            return [.. backwards.Reverse().Select(static value => new Entry(value))];
        }

        if (counter is null)
            return
            [
                .. (await redis.ListRangeAsync(collection.Key, skipped, last).ConfigureAwait(false)).Select(
                    static value => new Entry(value)
                ),
            ];

        // An entry's sequence number is the count of removed entries plus its list position. Read the counter and the list in one
        // transaction, so that they are consistent.
        ITransaction transaction = redis.CreateTransaction();
        Task<RedisValue> removed = transaction.StringGetAsync(counter);
        Task<RedisValue[]> values = transaction.ListRangeAsync(collection.Key, skipped, last);
        await transaction.ExecuteAsync().ConfigureAwait(false);
        long first = (long)await removed.ConfigureAwait(false) + skipped;
        return [.. (await values.ConfigureAwait(false)).Select((value, i) => new Entry(value, Number: first + i))];
    }

    /// <summary>
    /// Returns the key of a counter for sources without job ids. A job's sequence number is the counter plus its position in the
    /// list. The counter is stored in Redis and advances in the transaction that removes jobs. It is initialized from the current
    /// time, so that a recreated counter never reuses a number.
    /// </summary>
    private async Task<string> CounterAsync(RedisCollection collection)
    {
        string key = "raftqueue:import:" + collection.Key;
        if (!options.DryRun)
            await redis
                .StringSetAsync(key, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000, SourceJob.Window, When.NotExists)
                .ConfigureAwait(false);
        return key;
    }

    /// <summary>Atomically removes imported jobs from Redis.</summary>
    /// <param name="moved">The jobs that the cluster has stored.</param>
    /// <param name="counter">The key of the sequence counter, for sources without job ids.</param>
    /// <param name="count">
    /// The counter's value when the jobs were numbered. If a concurrent import has changed it, nothing is removed and the result
    /// is false.
    /// </param>
    /// <param name="consumed">The amount by which to advance the counter.</param>
    private async Task<bool> RemoveAsync(
        RedisCollection collection,
        List<SourceJob> moved,
        string? counter,
        long count,
        long consumed
    )
    {
        ITransaction transaction = redis.CreateTransaction();
        if (counter is not null)
        {
            transaction.AddCondition(Condition.StringEqual(counter, count));
            _ = transaction.StringIncrementAsync(counter, consumed);
        }

        foreach (SourceJob job in moved)
        {
            if (collection.Next == ReadEnd.Lowest)
                _ = transaction.SortedSetRemoveAsync(collection.Key, job.Entry.Value);
            else
                _ = transaction.ListRemoveAsync(collection.Key, job.Entry.Value, collection.Next == ReadEnd.Left ? 1 : -1);
            if (job.Keys.Count > 0)
                _ = transaction.KeyDeleteAsync([.. job.Keys.Select(static key => (RedisKey)key)]);
            source.Remove(transaction, collection, job);
        }

        return await transaction.ExecuteAsync().ConfigureAwait(false);
    }
}
