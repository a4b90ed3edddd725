using System.IO.Compression;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;
using static RaftQueue.Import.Sources.SourceValues;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads RQ, which stores job ids in a list and sorted sets per queue, and a hash per job. The function call is pickled, so it is
/// imported as bytes and never inspected.
/// </summary>
internal sealed class Rq(IDatabase redis, KeyIndex keys, string prefix) : Source(redis, keys, prefix), IJobHashes
{
    public const string DefaultPrefix = "rq:";

    private const string Intermediate = ":intermediate";
    private const int ExecutionIdCharacters = 32;
    private const int MaxErrorBytes = 64 * 1024;

    /// <summary>The fields that only RQ acts on. Except for the pickled <c>meta</c>, they remain visible in the header.</summary>
    private static readonly string[] InactiveFields =
    [
        "failure_callback_name",
        "failure_ttl",
        "group_id",
        "meta",
        "result_ttl",
        "stopped_callback_name",
        "success_callback_name",
    ];

    private static readonly string[] Fields =
    [
        .. InactiveFields,
        "allow_dependency_failures",
        "created_at",
        "data",
        "dependency_id",
        "dependency_ids",
        "description",
        "ended_at",
        "enqueue_at_front",
        "enqueued_at",
        "exc_info",
        "failure_callback_timeout",
        "last_heartbeat",
        "number_of_retries",
        "origin",
        "repeat_intervals",
        "repeats_left",
        "result",
        "retries_left",
        "retry_intervals",
        "started_at",
        "status",
        "stopped_callback_timeout",
        "success_callback_timeout",
        "timeout",
        "ttl",
        "worker_name",
    ];

    public override string KnownKeys =>
        @"queues|workers|groups|suspended|job:.+:(dependents|dependencies)|queue:.+:first_seen:.+"
        + @"|(workers?|finished|canceled|results|executions?|group|clean_registries|scheduler-lock):.+";

    public override async Task<string?> FindWorkerAsync()
    {
        foreach (string worker in await MembersAsync("workers").ConfigureAwait(false))
        {
            if (await Redis.KeyExistsAsync(worker).ConfigureAwait(false))
                return $"the worker {worker}";
        }

        return null;
    }

    public override IEnumerable<string> FindPrefixes() =>
        Keys
            .All.Where(static key => key.Value == RedisType.Hash)
            .Select(static key => key.Key.Split(":job:"))
            .Where(static parts => parts.Length > 1)
            .Select(static parts => parts[0] + ":");

    public string KeyOf(RedisCollection collection, Entry entry) => $"{Prefix}job:{IdOf(collection, entry)}";

    public async Task<(string? Queue, bool? IsFinished)> InspectAsync(string key, RedisType type)
    {
        if (type != RedisType.Hash || !key.StartsWith(Prefix + "job:", StringComparison.Ordinal))
            return (null, null);
        RedisValue[] job = await Redis.HashGetAsync(key, ["origin", "status"]).ConfigureAwait(false);
        return (job[0], job[1].IsNull ? null : job[1].ToString() is "finished" or "failed" or "stopped" or "canceled");
    }

    /// <summary>Returns every queue as paused if <c>rq suspend</c> has stopped the workers.</summary>
    public override async Task<IReadOnlyList<SourceQueue>> FindQueuesAsync() =>
        await Redis.KeyExistsAsync(Prefix + "suspended").ConfigureAwait(false)
            ?
            [
                .. (await FindCollectionsAsync().ConfigureAwait(false))
                    .Select(collection => new SourceQueue(collection.Queue!, Prefix + "suspended", IsPaused: true))
                    .Distinct(),
            ]
            : [];

    public override Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        // A worker moves a job to its queue's intermediate list, and from there to the registry of started jobs.
        IEnumerable<RedisCollection> lists = Keys.Under(Prefix + "queue:")
            .Select(static name => (Name: name, IsTaken: name.EndsWith(Intermediate, StringComparison.Ordinal)))
            .OrderByDescending(static list => list.IsTaken)
            .Select(list => new RedisCollection(
                Prefix + "queue:" + list.Name,
                JobKind.Waiting,
                ReadEnd.Left,
                list.IsTaken ? list.Name[..^Intermediate.Length] : list.Name
            ));
        return Task.FromResult(
            Existing([
                .. Registries(Prefix + "wip:", JobKind.Waiting),
                .. lists,
                .. Registries(Prefix + "deferred:", JobKind.Waiting),
                .. Registries(Prefix + "scheduled:", JobKind.Scheduled),
                .. Registries(Prefix + "failed:", JobKind.Dead),
            ])
        );

        IEnumerable<RedisCollection> Registries(string start, JobKind kind) =>
            Keys.Under(start).Select(queue => new RedisCollection(start + queue, kind, Queue: queue));
    }

    public override Task<IReadOnlyList<UnreadData>> FindUnreadAsync() =>
        Task.FromResult<IReadOnlyList<UnreadData>>([.. Unread("^scheduler:scheduled_jobs$", "jobs of rq-scheduler")]);

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        string[] ids = [.. entries.Select(entry => IdOf(collection, entry))];
        Dictionary<string, RedisValue>[] jobs = await HashesAsync(ids.Select(id => Prefix + "job:" + id)).ConfigureAwait(false);
        long[] dependents = await Task.WhenAll(ids.Select(id => Redis.SetLengthAsync($"{Prefix}job:{id}:dependents")))
            .ConfigureAwait(false);
        string?[] errors = new string?[ids.Length];
        if (collection.Kind == JobKind.Dead)
            errors = await Task.WhenAll(ids.Select((id, i) => ErrorAsync(id, jobs[i]))).ConfigureAwait(false);
        // RQ implements a job's ttl as the expiry of its hash.
        TimeSpan?[] lifetimes = await Task.WhenAll(ids.Select(id => Redis.KeyTimeToLiveAsync(Prefix + "job:" + id)))
            .ConfigureAwait(false);
        return
        [
            .. entries.Select(
                (entry, i) =>
                    WithDeadline(
                        Read(collection, entry, jobs[i], dependents[i] > 0, errors[i], Prefix),
                        NumberOf(jobs[i], "ttl") > 0 ? DateTimeOffset.UtcNow + lifetimes[i] : null
                    )
            ),
        ];
    }

    /// <summary>Converts an RQ job.</summary>
    /// <param name="entry">The entry that holds the job id.</param>
    /// <param name="job">The job's Redis hash, which is empty if the job has expired.</param>
    /// <param name="hasDependents">Whether other jobs depend on this job.</param>
    /// <param name="error">The error, if the job is dead.</param>
    public static SourceJob Read(
        RedisCollection collection,
        Entry entry,
        Dictionary<string, RedisValue> job,
        bool hasDependents,
        string? error,
        string prefix = DefaultPrefix
    ) => TryRead(collection, entry, entry.Value.ToString(), () =>
        {
            string id = IdOf(collection, entry);
            bool isRetry = collection.Kind == JobKind.Scheduled && TextOf(job, "started_at").Length > 0;
            var found = new SourceJob(entry, collection.Queue!, id)
            {
                Kind = isRetry ? JobKind.Retrying : collection.Kind,
                Keys = [prefix + "job:" + id, prefix + "executions:" + id, prefix + "execution:" + entry.Value],
            };
            if (job.Count == 0 && IsStarted(collection))
                return found with { SkipReason = "was started, but has no data" };
            if (job.Count == 0)
            {
                found.Dropped.Add("the id of a job that has expired in Redis");
                return found;
            }

            if (SkipReasonOf(collection, job, hasDependents) is { } reason)
                return found with { SkipReason = reason };
            found.Dropped.AddRange(
                InactiveFields.Where(name => TextOf(job, name).Length > 0).Select(static name => "the field " + name)
            );
            if (error is not null)
                found.Dropped.Add("backtrace");
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(found, TextOf(job, "description").Split('(')[0]),
                    PayloadBytes = (byte[])job["data"]!,
                    ContentType = "application/zlib",
                    RunAt = collection.Kind == JobKind.Scheduled ? TimeOf(entry.Score) : null,
                    MaxAttempts = (NumberOf(job, "retries_left") ?? 0) + 1,
                    Retry = RetryOf(found, job),
                    Timeout = NumberOf(job, "timeout") is > 0 and var seconds ? TimeSpan.FromSeconds(seconds) : null,
                    Headers = SourceMetadata.Header("rq", found, job, "data", "description", "meta", "exc_info", "result"),
                    State = collection.Kind == JobKind.Dead ? JobState.Dead : null,
                    Error = error,
                    // Applications may reuse an RQ job id for successive jobs, so the deduplication key also includes the job's
                    // timestamps.
                    Unique = SourceJob.UniqueBy(
                        prefix.TrimEnd(':'),
                        collection.Queue!,
                        id,
                        TextOf(job, "created_at"),
                        TextOf(job, "enqueued_at")
                    ),
                },
            };
        });

    private static string? SkipReasonOf(RedisCollection collection, Dictionary<string, RedisValue> job, bool hasDependents)
    {
        if (TextOf(job, "status") == "canceled")
            return Cancelled;
        if (hasDependents || TextOf(job, "dependency_id").Length > 0 || TextOf(job, "dependency_ids").Length > "[]".Length)
            return PartOfFlow;
        if (collection.Kind != JobKind.Dead && NumberOf(job, "repeats_left") > 0)
            return "repeats a fixed number of times";
        // A job saves its progress in meta, which is pickled, so the import cannot determine whether a run changed it.
        if (collection.Kind != JobKind.Dead && TextOf(job, "started_at").Length > 0 && TextOf(job, "meta").Length > 0)
            return HasProgress;
        return CheckFields(job, Fields);
    }

    private static bool IsStarted(RedisCollection collection) =>
        collection.Next == ReadEnd.Lowest && collection.Key.EndsWith("wip:" + collection.Queue, StringComparison.Ordinal);

    /// <summary>
    /// Returns an entry's job id. Since version 2, the registry of started jobs holds <c>JOB:EXECUTION</c>. Earlier versions
    /// allow colons in job ids, so only a suffix in the form of an execution id is removed.
    /// </summary>
    private static string IdOf(RedisCollection collection, Entry entry)
    {
        string text = entry.Value.ToString();
        return
            IsStarted(collection)
            && text.Split(':') is [var id, { Length: ExecutionIdCharacters } execution]
            && execution.All(char.IsAsciiHexDigitLower)
            ? id
            : text;
    }

    /// <summary>Converts the remaining retry intervals, which RQ takes from the end of its list.</summary>
    private static RetryOptions? RetryOf(SourceJob found, Dictionary<string, RedisValue> job)
    {
        if (NumberOf(job, "retries_left") is not (> 0 and var left))
            return null;
        JsonElement intervals = Parse(TextOf(job, "retry_intervals") is { Length: > 0 } text ? text : "[0]");
        double[] seconds = [.. intervals.EnumerateArray().TakeLast(left).Select(static one => one.GetDouble()).Distinct()];
        if (seconds.Length > 1)
            found.Dropped.Add("retry intervals that differ; the longest applies to every retry");
        return FixedRetry(DelayOf(seconds.Max() * 1000));
    }

    /// <summary>
    /// Returns the last line of the traceback, which describes the error. Versions before 1.12 store the traceback in the job.
    /// </summary>
    private async Task<string?> ErrorAsync(string id, Dictionary<string, RedisValue> job)
    {
        byte[]? compressed = (byte[]?)job.GetValueOrDefault("exc_info");
        if (compressed is null)
        {
            StreamEntry[] results = await Redis
                .StreamRangeAsync(Prefix + "results:" + id, count: 1, messageOrder: Order.Descending)
                .ConfigureAwait(false);
            if (results.Length == 0 || results[0]["exc_string"] is not { HasValue: true } text)
                return null;
            compressed = Convert.FromBase64String(text.ToString());
        }

        return LastLine(compressed);
    }

    private static string LastLine(byte[] compressed)
    {
        byte[] text = new byte[MaxErrorBytes];
        try
        {
            using var unpacked = new ZLibStream(new MemoryStream(compressed), CompressionMode.Decompress);
            int length = unpacked.ReadAtLeast(text, text.Length, throwOnEndOfStream: false);
            return Encoding.UTF8.GetString(text, 0, length).TrimEnd().Split('\n')[^1];
        }
        catch (InvalidDataException)
        {
            return "its traceback cannot be read";
        }
    }
}
