using System.Globalization;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;
using static RaftQueue.Import.Sources.SourceValues;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Sidekiq, which stores JSON in a list per queue, and one sorted set each for scheduled, retrying and dead jobs.
/// </summary>
internal sealed class Sidekiq(IDatabase redis, KeyIndex keys, string prefix) : Source(redis, keys, prefix)
{
    private const int DefaultRetries = 25;

    /// <summary>The options that only Sidekiq and its extensions act on. They remain visible in the job's header.</summary>
    private static readonly string[] InactiveOptions = ["dead", "lock", "retry_for", "retry_queue", "unique_for"];

    private static readonly string[] Fields =
    [
        .. InactiveOptions,
        "args",
        "at",
        "backtrace",
        "class",
        "created_at",
        "enqueued_at",
        "error_backtrace",
        "error_class",
        "error_message",
        "expires_at",
        "expires_in",
        "failed_at",
        "jid",
        "queue",
        "retried_at",
        "retry",
        "retry_count",
        "tags",
        "wrapped",
    ];

    public override string KnownKeys =>
        @"queues|processes|paused|stat:.+|it-.+|[jh]\|.+|.+-\d+-\d+:\d+|[^:]+:\d+:[0-9a-f]+(-signals)?";

    // The prefix "working:" belongs to sidekiq-reliable-fetch and is not a namespace.
    public override IEnumerable<string> FindPrefixes() =>
        PrefixesMatching("^(?!working:)(.+?:)??(?=queue:|(queues|schedule|retry|dead)$)");

    public override async Task<string?> FindWorkerAsync()
    {
        foreach (string process in await MembersAsync("processes").ConfigureAwait(false))
        {
            if (await Redis.KeyExistsAsync(Prefix + process).ConfigureAwait(false))
                return $"the process {process}";
        }

        return null;
    }

    public override async Task<IReadOnlyList<SourceQueue>> FindQueuesAsync() =>
        [
            .. (await MembersAsync("paused").ConfigureAwait(false)).Select(queue => new SourceQueue(
                queue,
                Prefix + "paused",
                IsPaused: true
            )),
        ];

    public override Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync() =>
        Task.FromResult(
            Existing([
                .. Keys.Under(Prefix + "queue:")
                    .Where(static queue => !queue.StartsWith("sq|", StringComparison.Ordinal))
                    .Select(queue => new RedisCollection($"{Prefix}queue:{queue}", JobKind.Waiting, ReadEnd.Right, queue)),
                new RedisCollection(Prefix + "schedule", JobKind.Scheduled),
                new RedisCollection(Prefix + "retry", JobKind.Retrying),
                new RedisCollection(Prefix + "dead", JobKind.Dead),
            ])
        );

    public override Task<IReadOnlyList<UnreadData>> FindUnreadAsync() =>
        Task.FromResult<IReadOnlyList<UnreadData>>([
            .. Unread(@"^(queue:sq\||working:queue:|interrupted$)", "jobs that a reliable fetcher has reserved"),
            .. Unread("^[^:]+:[0-9]+:[0-9a-f]+:work(ers)?$", "jobs that a process was running"),
            .. Unread("^(cron_jobs(:.+)?|schedules|(periodic|loops)-.+)$", "recurring jobs of an extension"),
            .. Unread("^batches$", "batches of Sidekiq Pro"),
        ]);

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        SourceJob[] jobs = [.. entries.Select(entry => Read(collection, entry))];
        // An iterable job keeps its cursor and its cancellation in a hash, which Sidekiq reads whenever the job starts.
        Dictionary<string, RedisValue>[] states = await HashesAsync(jobs.Select(job => $"{Prefix}it-{job.Id}"))
            .ConfigureAwait(false);
        return
        [
            .. jobs.Zip(states, static (job, state) =>
                state.Count == 0 ? job : job.Skip(state.ContainsKey("cancelled") ? Cancelled : HasProgress)
            ),
        ];
    }

    public static SourceJob Read(RedisCollection collection, Entry entry) => TryRead(collection, entry, id: null, () =>
        {
            JsonElement job = Parse(entry.Value.ToString());
            string queue = collection.Queue ?? job.GetProperty("queue").GetString()!;
            string id = job.GetProperty("jid").GetString()!;
            bool isDead = collection.Kind == JobKind.Dead;
            var found = new SourceJob(entry, queue, id) { Kind = collection.Kind };
            // A batch can be cancelled, and its callbacks wait for this job.
            if (TextOf(job, "bid") is not null)
                return found with { SkipReason = "is part of a batch" };
            if (job.TryGetProperty("encrypt", out JsonElement encrypt) && encrypt.ValueKind == JsonValueKind.True)
                return found with { SkipReason = "has encrypted arguments" };
            DateTimeOffset? deadline =
                job.TryGetProperty("expires_at", out JsonElement at) && at.ValueKind != JsonValueKind.Null
                    ? TimeOf(at.GetDouble())
                    : null;
            if (deadline is null && job.TryGetProperty("expires_in", out _))
                found.Dropped.Add("the option expires_in");
            found.Dropped.AddRange(
                InactiveOptions.Where(name => job.TryGetProperty(name, out _)).Select(static name => "the option " + name)
            );
            found.Dropped.AddRange(
                job.EnumerateObject()
                    .Where(static one => !Fields.Contains(one.Name))
                    .Select(static one => "the unknown field " + one.Name)
            );
            if (!isDead && AttemptsOf(job, isDead) > 1)
                found.Dropped.Add("retry delays, which the job's class defines; the queue's retry settings apply");
            found = found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(found, TextOf(job, "wrapped") ?? job.GetProperty("class").GetString()!),
                    Payload = JsonText.Parse(job.GetProperty("args").GetRawText()),
                    RunAt = collection.Kind is JobKind.Scheduled or JobKind.Retrying ? TimeOf(entry.Score) : null,
                    MaxAttempts = AttemptsOf(job, isDead),
                    Headers = SourceMetadata.Header("sidekiq", found, job, "class", "wrapped", "args", "queue"),
                    State = isDead ? JobState.Dead : null,
                    Error = isDead ? $"{TextOf(job, "error_class")}: {TextOf(job, "error_message")}" : null,
                    Unique = SourceJob.UniqueBy("sidekiq", queue, RailsId(job) ?? id),
                },
            };
            return WithDeadline(found, deadline);
        });

    /// <summary>Returns the remaining attempts. A dead job gets all its attempts back, in case it is retried manually.</summary>
    private static int AttemptsOf(JsonElement job, bool isDead)
    {
        int retries =
            job.TryGetProperty("retry", out JsonElement retry) && retry.ValueKind == JsonValueKind.False
                ? 0
                : NumberOf(job, "retry") ?? DefaultRetries;
        int done = isDead ? 0 : NumberOf(job, "retry_count") + 1 ?? 0; // retry_count is 0 after the first failure.
        return Math.Max(1, retries + 1 - done);
    }

    /// <summary>
    /// Returns the Rails Active Job id and execution count, or null if this is not an Active Job. It identifies the job better
    /// than Sidekiq's id, because Rails retries a job by enqueuing a new Sidekiq job.
    /// </summary>
    private static string? RailsId(JsonElement job)
    {
        JsonElement args = job.GetProperty("args");
        bool isActiveJob =
            job.TryGetProperty("wrapped", out _)
            && args.ValueKind == JsonValueKind.Array
            && args.GetArrayLength() == 1
            && args[0].ValueKind == JsonValueKind.Object;
        if (!isActiveJob)
            return null;
        return TextOf(args[0], "job_id") is { } id
            ? string.Create(CultureInfo.InvariantCulture, $"{id}:{NumberOf(args[0], "executions") ?? 0}")
            : null;
    }
}
