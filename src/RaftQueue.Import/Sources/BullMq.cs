using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>Reads BullMQ, which stores job ids in lists and sorted sets per queue, and a hash per job.</summary>
internal sealed class BullMq(IDatabase redis) : Source(redis)
{
    private const string Prefix = "bull:";
    // The low bits of a delayed job's score order it within a millisecond.
    private const double ScoresOfAMillisecond = 4096;
    private static readonly string[] Repeat = ["pattern", "cron", "tz", "every", "count", "offset", "key", "jobId", "immediately"];

    public override async Task<string?> FindWorkerAsync()
    {
        string[] queues = [.. await QueuesAsync().ConfigureAwait(false)];
        long[] active = await Task.WhenAll(queues.Select(queue => Redis.ListLengthAsync($"{Prefix}{queue}:active"))).ConfigureAwait(false);
        int found = Array.FindIndex(active, static length => length > 0);
        if (found < 0)
        {
            string[] clients = await ClientsAsync().ConfigureAwait(false);
            found = Array.FindIndex(queues, queue => clients.Any(client => IsWorker(client, Prefix + Convert.ToBase64String(Encoding.UTF8.GetBytes(queue)))));
        }

        return found < 0 ? null : $"a worker of the queue {queues[found]}";
    }

    public override async Task<IReadOnlyList<Place>> FindPlacesAsync()
    {
        var places = new List<Place>();
        foreach (string queue in await QueuesAsync().ConfigureAwait(false))
        {
            string key = Prefix + queue;
            // This key counts the jobs that have a priority.
            bool hasPriorities = await Redis.KeyExistsAsync(key + ":pc").ConfigureAwait(false);
            places.AddRange(
            [
                new Place(key + ":active", JobKind.Waiting, End.Right, queue, hasPriorities),
                new Place(key + ":wait", JobKind.Waiting, End.Right, queue, hasPriorities),
                new Place(key + ":paused", JobKind.Waiting, End.Right, queue, hasPriorities),
                new Place(key + ":prioritized", JobKind.Waiting, Queue: queue, HasPriorities: hasPriorities),
                new Place(key + ":waiting-children", JobKind.Waiting, Queue: queue),
                new Place(key + ":delayed", JobKind.Scheduled, Queue: queue, HasPriorities: hasPriorities),
                new Place(key + ":failed", JobKind.Dead, Queue: queue, HasPriorities: hasPriorities),
            ]);
        }

        return places;
    }

    public override async Task<IReadOnlyList<FoundJob>> ReadAsync(Place place, IReadOnlyList<Entry> entries)
    {
        Dictionary<string, RedisValue>[] jobs = await HashesAsync(entries.Select(entry => KeyOf(place, entry))).ConfigureAwait(false);
        return [.. entries.Select((entry, i) => Read(place, entry, jobs[i]))];
    }

    public override void Remove(ITransaction transaction, Place place, FoundJob found)
    {
        if (found.Schedule is null) return;
        _ = transaction.SortedSetRemoveAsync($"{Prefix}{place.Queue}:repeat", found.Id);
    }

    /// <summary>
    /// Converts a job. <paramref name="entry"/> holds its id, and <paramref name="job"/> is its hash, which is empty if the job
    /// no longer exists.
    /// </summary>
    public static FoundJob Read(Place place, Entry entry, Dictionary<string, RedisValue> job) => Read(place, entry, entry.Value.ToString(), () =>
    {
        string id = entry.Value.ToString();
        string key = KeyOf(place, entry);
        bool isRetry = place.Kind == JobKind.Scheduled && AttemptsMade(job) > 0;
        var found = new FoundJob(entry, place.Queue!, id) { Kind = isRetry ? JobKind.Retrying : place.Kind, Keys = [key, key + ":logs", .. KeptOut(place, job)] };
        if (job.Count == 0) return found;
        if (job.ContainsKey("parentKey") || place.Key.EndsWith(":waiting-children", StringComparison.Ordinal)) return found with { Stays = "is part of a flow" };
        JsonElement options = Parse(job.TryGetValue("opts", out RedisValue text) ? text.ToString() : "{}");
        var made = new NewJob
        {
            Type = TypeOf(TextOf(job, "name")),
            Payload = JsonText.Parse(TextOf(job, "data")),
            Priority = PriorityOf(place, NumberOf(job, "priority")),
            MaxAttempts = Math.Max(1, (NumberOf(options, "attempts") ?? 1) - (place.Kind == JobKind.Dead ? 0 : AttemptsMade(job))),
            Retry = RetryOf(options),
        };
        if (id.StartsWith("repeat:", StringComparison.Ordinal) && options.TryGetProperty("repeat", out JsonElement repeat)) return ReadSchedule(found, made, repeat, job);
        return found with
        {
            Job = made with
            {
                RunAt = place.Kind == JobKind.Scheduled ? TimeOf(entry.Score / ScoresOfAMillisecond / 1000) : null,
                Headers = Kept.Header("bullmq", id, job, "data", "name", "stacktrace", "failedReason", "returnvalue"),
                State = place.Kind == JobKind.Dead ? JobState.Dead : null,
                Error = place.Kind == JobKind.Dead ? TextOf(job, "failedReason") : null,
                // Ids are sequential and restart when a queue is recreated, so the key includes the timestamp.
                Unique = FoundJob.UniqueBy("bullmq", place.Queue!, id, TextOf(job, "timestamp")),
            },
        };
    });

    /// <summary>BullMQ always stores the next job of a schedule, so the schedule is reconstructed from that job.</summary>
    private static FoundJob ReadSchedule(FoundJob next, NewJob job, JsonElement repeat, Dictionary<string, RedisValue> hash)
    {
        string name = TextOf(hash, "rjk");
        if (name.Length == 0 || repeat.EnumerateObject().Any(static member => !Repeat.Contains(member.Name)))
            return next with { Stays = "belongs to a schedule that is not understood" };
        return next with
        {
            Id = name,
            Keys = [.. next.Keys, $"{Prefix}{next.Queue}:repeat:{name}"],
            Schedule = new NewSchedule(next.Queue)
            {
                Cron = TextOf(repeat, "pattern") ?? TextOf(repeat, "cron"),
                TimeZone = TextOf(repeat, "tz"),
                Every = repeat.TryGetProperty("every", out JsonElement every) ? TimeSpan.FromMilliseconds(every.GetDouble()) : null,
                Job = job,
            },
        };
    }

    /// <summary>
    /// Returns the deduplication key. While it exists, BullMQ accepts no other job with the same deduplication id.
    /// </summary>
    private static string[] KeptOut(Place place, Dictionary<string, RedisValue> job) =>
        job.TryGetValue("deid", out RedisValue id) ? [$"{Prefix}{place.Queue}:de:{id}"] : [];

    private static RetryOptions? RetryOf(JsonElement options)
    {
        if (!options.TryGetProperty("backoff", out JsonElement backoff) || backoff.ValueKind != JsonValueKind.Object || NumberOf(backoff, "delay") is not { } delay) return null;
        return TextOf(backoff, "type") switch
        {
            "fixed" => new RetryOptions { Backoff = Backoff.Fixed, Base = TimeSpan.FromMilliseconds(delay) },
            "exponential" => new RetryOptions { Backoff = Backoff.Exponential, Base = TimeSpan.FromMilliseconds(delay) },
            _ => null,
        };
    }

    /// <summary>Versions before 5 use a different field name.</summary>
    private static int AttemptsMade(Dictionary<string, RedisValue> job) => NumberOf(job, "atm") ?? NumberOf(job, "attemptsMade") ?? 0;

    private static string KeyOf(Place place, Entry entry) => $"{Prefix}{place.Queue}:{entry.Value}";

    /// <summary>Workers name their connections after their queue, optionally followed by their own name.</summary>
    private static bool IsWorker(string client, string queue) => client == queue || client.StartsWith(queue + ":w:", StringComparison.Ordinal);

    private async Task<string[]> ClientsAsync()
    {
        try
        {
            return [.. (await Server.ClientListAsync().ConfigureAwait(false)).Where(client => client.Database == Redis.Database).Select(static client => client.Name ?? "")];
        }
        catch (RedisServerException)
        {
            return []; // Managed Redis services may forbid this command. Only workers with an active job are detected then.
        }
    }

    private async Task<IEnumerable<string>> QueuesAsync() => (await KeysAsync(Prefix + "*:meta").ConfigureAwait(false)).Select(static key => key[Prefix.Length..^":meta".Length]);
}
