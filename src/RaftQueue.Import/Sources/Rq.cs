using System.IO.Compression;
using System.Text;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads RQ, which stores job ids in a list and sorted sets per queue, and a hash per job. The function call is pickled, so it is
/// imported as bytes and never inspected.
/// </summary>
internal sealed class Rq(IDatabase redis) : Source(redis)
{
    private const string QueuePrefix = "rq:queue:";
    private const int MaxErrorBytes = 64 * 1024;

    public override async Task<string?> FindWorkerAsync()
    {
        foreach (string worker in await MembersAsync("rq:workers").ConfigureAwait(false))
        {
            if (await Redis.KeyExistsAsync(worker).ConfigureAwait(false))
                return $"the worker {worker}";
        }

        return null;
    }

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        string[] queues =
        [
            .. (await MembersAsync("rq:queues").ConfigureAwait(false)).Select(static key => key[QueuePrefix.Length..]),
        ];
        return
        [
            .. queues.Select(static queue => new RedisCollection("rq:wip:" + queue, JobKind.Waiting, Queue: queue)),
            .. queues.Select(static queue => new RedisCollection(QueuePrefix + queue, JobKind.Waiting, ReadEnd.Left, queue)),
            .. queues.Select(static queue => new RedisCollection("rq:deferred:" + queue, JobKind.Waiting, Queue: queue)),
            .. queues.Select(static queue => new RedisCollection("rq:scheduled:" + queue, JobKind.Scheduled, Queue: queue)),
            .. queues.Select(static queue => new RedisCollection("rq:failed:" + queue, JobKind.Dead, Queue: queue)),
        ];
    }

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        string[] keys = [.. entries.Select(static entry => "rq:job:" + entry.Value)];
        Dictionary<string, RedisValue>[] jobs = await HashesAsync(keys).ConfigureAwait(false);
        long[] dependents = await Task.WhenAll(keys.Select(key => Redis.SetLengthAsync(key + ":dependents")))
            .ConfigureAwait(false);
        string?[] errors = new string?[keys.Length];
        if (collection.Kind == JobKind.Dead)
            errors = await Task.WhenAll(entries.Select((entry, i) => ErrorAsync(entry.Value.ToString(), jobs[i])))
                .ConfigureAwait(false);
        return [.. entries.Select((entry, i) => Read(collection, entry, jobs[i], dependents[i] > 0, errors[i]))];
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
        string? error
    ) => Read(collection, entry, entry.Value.ToString(), () =>
        {
            string id = entry.Value.ToString();
            bool isRetry = collection.Kind == JobKind.Scheduled && TextOf(job, "started_at").Length > 0;
            var found = new SourceJob(entry, collection.Queue!, id)
            {
                Kind = isRetry ? JobKind.Retrying : collection.Kind,
                Keys = ["rq:job:" + id],
            };
            if (job.Count == 0)
                return found;
            bool waits = TextOf(job, "dependency_id").Length > 0 || TextOf(job, "dependency_ids").Length > "[]".Length;
            if (waits || hasDependents)
                return found with { SkipReason = "is part of a flow" };
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(TextOf(job, "description").Split('(')[0]),
                    PayloadBytes = (byte[])job["data"]!,
                    ContentType = "application/zlib",
                    RunAt = collection.Kind == JobKind.Scheduled ? TimeOf(entry.Score) : null,
                    MaxAttempts = (NumberOf(job, "retries_left") ?? 0) + 1,
                    Timeout = NumberOf(job, "timeout") is > 0 and var seconds ? TimeSpan.FromSeconds(seconds) : null,
                    Headers = SourceMetadata.Header("rq", id, job, "data", "description", "meta", "exc_info", "result"),
                    State = collection.Kind == JobKind.Dead ? JobState.Dead : null,
                    Error = error,
                    // Applications may reuse an RQ job id for successive jobs, so the deduplication key also includes the job's
                    // timestamps.
                    Unique = SourceJob.UniqueBy(
                        "rq",
                        collection.Queue!,
                        id,
                        TextOf(job, "created_at"),
                        TextOf(job, "enqueued_at")
                    ),
                },
            };
        });

    /// <summary>
    /// Returns the last line of the traceback, which describes the error. Versions before 1.12 store the traceback in the job.
    /// </summary>
    private async Task<string?> ErrorAsync(string id, Dictionary<string, RedisValue> job)
    {
        byte[]? compressed = (byte[]?)job.GetValueOrDefault("exc_info");
        if (compressed is null)
        {
            StreamEntry[] results = await Redis
                .StreamRangeAsync("rq:results:" + id, count: 1, messageOrder: Order.Descending)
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
