using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>Reads BullMQ, which stores job ids in lists and sorted sets per queue, and a hash per job.</summary>
internal sealed class BullMq(IDatabase redis) : Source(redis)
{
    private const string Prefix = "bull:";

    // The score of a delayed job is its due time in ms multiplied by this value. The low bits order jobs within a millisecond.
    private const double ScoresPerMillisecond = 4096;
    private static readonly string[] KnownRepeatOptions =
    [
        "pattern",
        "cron",
        "tz",
        "every",
        "count",
        "offset",
        "key",
        "jobId",
        "immediately",
    ];

    public override async Task<string?> FindWorkerAsync()
    {
        string[] queues = [.. await QueuesAsync().ConfigureAwait(false)];
        long[] active = await Task.WhenAll(queues.Select(queue => Redis.ListLengthAsync($"{Prefix}{queue}:active")))
            .ConfigureAwait(false);
        int found = Array.FindIndex(active, static length => length > 0);
        if (found < 0)
        {
            string[] clients = await ClientsAsync().ConfigureAwait(false);
            found = Array.FindIndex(queues, queue =>
                clients.Any(client => IsWorker(client, Prefix + Convert.ToBase64String(Encoding.UTF8.GetBytes(queue))))
            );
        }

        return found < 0 ? null : $"a worker of the queue {queues[found]}";
    }

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        var collections = new List<RedisCollection>();
        foreach (string queue in await QueuesAsync().ConfigureAwait(false))
        {
            string key = Prefix + queue;
            // This key counts the jobs that have a priority.
            bool hasPriorities = await Redis.KeyExistsAsync(key + ":pc").ConfigureAwait(false);
            collections.AddRange([
                new RedisCollection(key + ":active", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":wait", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":paused", JobKind.Waiting, ReadEnd.Right, queue, hasPriorities),
                new RedisCollection(key + ":prioritized", JobKind.Waiting, Queue: queue, HasPriorities: hasPriorities),
                new RedisCollection(key + ":waiting-children", JobKind.Waiting, Queue: queue),
                new RedisCollection(key + ":delayed", JobKind.Scheduled, Queue: queue, HasPriorities: hasPriorities),
                new RedisCollection(key + ":failed", JobKind.Dead, Queue: queue, HasPriorities: hasPriorities),
            ]);
        }

        return collections;
    }

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        Dictionary<string, RedisValue>[] jobs = await HashesAsync(entries.Select(entry => KeyOf(collection, entry)))
            .ConfigureAwait(false);
        return [.. entries.Select((entry, i) => Read(collection, entry, jobs[i]))];
    }

    public override void Remove(ITransaction transaction, RedisCollection collection, SourceJob found)
    {
        if (found.Schedule is null)
            return;
        _ = transaction.SortedSetRemoveAsync($"{Prefix}{collection.Queue}:repeat", found.Id);
    }

    /// <summary>
    /// Converts a job. <paramref name="entry"/> holds its id, and <paramref name="job"/> is its hash, which is empty if the job
    /// no longer exists.
    /// </summary>
    public static SourceJob Read(RedisCollection collection, Entry entry, Dictionary<string, RedisValue> job) =>
        Read(collection, entry, entry.Value.ToString(), () =>
        {
            string id = entry.Value.ToString();
            string key = KeyOf(collection, entry);
            bool isRetry = collection.Kind == JobKind.Scheduled && AttemptsMade(job) > 0;
            var found = new SourceJob(entry, collection.Queue!, id)
            {
                Kind = isRetry ? JobKind.Retrying : collection.Kind,
                Keys = [key, key + ":logs", .. DeduplicationKeys(collection, job)],
            };
            if (job.Count == 0)
                return found;
            if (job.ContainsKey("parentKey") || collection.Key.EndsWith(":waiting-children", StringComparison.Ordinal))
                return found with { SkipReason = "is part of a flow" };
            JsonElement options = Parse(job.TryGetValue("opts", out RedisValue text) ? text.ToString() : "{}");
            var converted = new NewJob
            {
                Type = TypeOf(TextOf(job, "name")),
                Payload = JsonText.Parse(TextOf(job, "data")),
                Priority = PriorityOf(collection, NumberOf(job, "priority")),
                MaxAttempts = Math.Max(
                    1,
                    (NumberOf(options, "attempts") ?? 1) - (collection.Kind == JobKind.Dead ? 0 : AttemptsMade(job))
                ),
                Retry = RetryOf(options),
            };
            if (id.StartsWith("repeat:", StringComparison.Ordinal) && options.TryGetProperty("repeat", out JsonElement repeat))
                return ReadSchedule(found, converted, repeat, job);
            return found with
            {
                Job = converted with
                {
                    RunAt = collection.Kind == JobKind.Scheduled ? TimeOf(entry.Score / ScoresPerMillisecond / 1000) : null,
                    Headers = SourceMetadata.Header(
                        "bullmq",
                        id,
                        job,
                        "data",
                        "name",
                        "stacktrace",
                        "failedReason",
                        "returnvalue"
                    ),
                    State = collection.Kind == JobKind.Dead ? JobState.Dead : null,
                    Error = collection.Kind == JobKind.Dead ? TextOf(job, "failedReason") : null,
                    // BullMQ's job ids are sequential and restart when a queue is recreated, so the deduplication key also
                    // includes the job's timestamp.
                    Unique = SourceJob.UniqueBy("bullmq", collection.Queue!, id, TextOf(job, "timestamp")),
                },
            };
        });

    /// <summary>Reconstructs a recurring schedule from its next job, which BullMQ always stores in advance.</summary>
    private static SourceJob ReadSchedule(SourceJob next, NewJob job, JsonElement repeat, Dictionary<string, RedisValue> hash)
    {
        string name = TextOf(hash, "rjk");
        if (name.Length == 0 || repeat.EnumerateObject().Any(static member => !KnownRepeatOptions.Contains(member.Name)))
            return next with { SkipReason = "belongs to a schedule that is not understood" };
        return next with
        {
            Id = name,
            Keys = [.. next.Keys, $"{Prefix}{next.Queue}:repeat:{name}"],
            Schedule = new NewSchedule(next.Queue)
            {
                Cron = TextOf(repeat, "pattern") ?? TextOf(repeat, "cron"),
                TimeZone = TextOf(repeat, "tz"),
                Every = repeat.TryGetProperty("every", out JsonElement every)
                    ? TimeSpan.FromMilliseconds(every.GetDouble())
                    : null,
                Job = job,
            },
        };
    }

    /// <summary>
    /// Returns the Redis key that BullMQ uses to deduplicate this job, if any. It must be deleted with the job, because BullMQ
    /// accepts no other job with the same deduplication id while it exists.
    /// </summary>
    private static string[] DeduplicationKeys(RedisCollection collection, Dictionary<string, RedisValue> job) =>
        job.TryGetValue("deid", out RedisValue id) ? [$"{Prefix}{collection.Queue}:de:{id}"] : [];

    private static RetryOptions? RetryOf(JsonElement options)
    {
        if (
            !options.TryGetProperty("backoff", out JsonElement backoff)
            || backoff.ValueKind != JsonValueKind.Object
            || NumberOf(backoff, "delay") is not { } delay
        )
            return null;
        return TextOf(backoff, "type") switch
        {
            "fixed" => new RetryOptions { Backoff = Backoff.Fixed, Base = TimeSpan.FromMilliseconds(delay) },
            "exponential" => new RetryOptions { Backoff = Backoff.Exponential, Base = TimeSpan.FromMilliseconds(delay) },
            _ => null,
        };
    }

    /// <summary>
    /// Returns the number of attempts made so far. BullMQ stores it as <c>atm</c>, or as <c>attemptsMade</c> before version 5.
    /// </summary>
    private static int AttemptsMade(Dictionary<string, RedisValue> job) =>
        NumberOf(job, "atm") ?? NumberOf(job, "attemptsMade") ?? 0;

    private static string KeyOf(RedisCollection collection, Entry entry) => $"{Prefix}{collection.Queue}:{entry.Value}";

    /// <summary>
    /// Returns whether a Redis client name belongs to a worker of the queue. BullMQ workers name their connections after their
    /// queue, optionally followed by their own name.
    /// </summary>
    private static bool IsWorker(string client, string queue) =>
        client == queue || client.StartsWith(queue + ":w:", StringComparison.Ordinal);

    private async Task<string[]> ClientsAsync()
    {
        try
        {
            return
            [
                .. (await Server.ClientListAsync().ConfigureAwait(false))
                    .Where(client => client.Database == Redis.Database)
                    .Select(static client => client.Name ?? ""),
            ];
        }
        catch (RedisServerException)
        {
            return []; // Managed Redis services may forbid CLIENT LIST. Only workers with an active job are detected then.
        }
    }

    private async Task<IEnumerable<string>> QueuesAsync() =>
        (await KeysAsync(Prefix + "*:meta").ConfigureAwait(false)).Select(static key => key[Prefix.Length..^":meta".Length]);
}
