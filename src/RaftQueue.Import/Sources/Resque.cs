using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;
using static RaftQueue.Import.Sources.SourceValues;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Resque, which stores JSON in a list per queue, and failed jobs in one list or in a list per queue. Jobs have no ids and
/// are attempted once.
/// </summary>
internal sealed class Resque(IDatabase redis, KeyIndex keys, string prefix) : Source(redis, keys, prefix)
{
    public override string KnownKeys => @"queues|failed_queues|workers|workers:heartbeat|worker:.+:started|_kill|(stat|pause):.+";

    public override bool HasIds => false;

    public override async Task<string?> FindWorkerAsync() =>
        (await MembersAsync("workers").ConfigureAwait(false)).FirstOrDefault() is { } worker ? $"the worker {worker}" : null;

    public override IEnumerable<string> FindPrefixes() => PrefixesMatching("^.+?:(?=queue:|(queues|failed|failed_queues)$)");

    /// <summary>Returns the queues that the resque-pause extension has paused.</summary>
    public override async Task<IReadOnlyList<SourceQueue>> FindQueuesAsync()
    {
        var queues = new List<SourceQueue>();
        IEnumerable<string> listed = await MembersAsync("queues").ConfigureAwait(false);
        foreach (string queue in listed.Union(Keys.Under(Prefix + "queue:"), StringComparer.Ordinal))
        {
            string key = $"{Prefix}pause:queue:{queue}";
            if (await Redis.KeyExistsAsync([key, Prefix + "pause:all"]).ConfigureAwait(false) > 0)
                queues.Add(new SourceQueue(queue, key, IsPaused: true));
        }

        return queues;
    }

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync() =>
        Existing([
            .. Keys.Under(Prefix + "queue:")
                .Select(queue => new RedisCollection($"{Prefix}queue:{queue}", JobKind.Waiting, ReadEnd.Left, queue)),
            .. (await MembersAsync("failed_queues").ConfigureAwait(false))
                .Prepend("failed")
                .Distinct(StringComparer.Ordinal)
                .Select(list => new RedisCollection(Prefix + list, JobKind.Dead, ReadEnd.Left)),
        ]);

    public override async Task<IReadOnlyList<UnreadData>> FindUnreadAsync()
    {
        List<UnreadData> unread =
        [
            .. Unread("^delayed_queue_schedule$", "delayed jobs of resque-scheduler"),
            .. Unread("^(persistent_)?schedules$", "recurring jobs of resque-scheduler"),
        ];
        foreach (string worker in await MembersAsync("workers").ConfigureAwait(false))
        {
            if (await Redis.KeyExistsAsync($"{Prefix}worker:{worker}").ConfigureAwait(false))
                unread.Add(new UnreadData($"{Prefix}worker:{worker}", "a job that a worker was running"));
        }

        return unread;
    }

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        // The resque-status extension lists the ids of killed jobs, and passes a job's id as its first argument.
        var killed = (await MembersAsync("_kill").ConfigureAwait(false)).ToHashSet(StringComparer.Ordinal);
        bool IsKilled(SourceJob found) =>
            killed.Count > 0
            && found.Job?.Payload is { } payload
            && Parse(payload.Text) is { ValueKind: JsonValueKind.Array } arguments
            && arguments.GetArrayLength() > 0
            && killed.Contains(arguments[0].ToString());
        return
        [
            .. entries.Select(entry => Read(collection, entry)).Select(found => IsKilled(found) ? found.Skip(Cancelled) : found),
        ];
    }

    public static SourceJob Read(RedisCollection collection, Entry entry) => TryRead(collection, entry, id: null, () =>
        {
            string text = entry.Value.ToString();
            JsonElement stored = Parse(text);
            bool isDead = collection.Kind == JobKind.Dead;
            JsonElement job = isDead ? stored.GetProperty("payload") : stored;
            string queue = collection.Queue ?? stored.GetProperty("queue").GetString()!;
            string type = job.GetProperty("class").GetString()!;
            var found = new SourceJob(entry, queue, type) { Kind = collection.Kind };
            if (TextOf(stored, "retried_at") is not null)
                return found; // This failed job was already retried as another entry, so there is nothing to import.
            string[] extraFields =
            [
                .. job.EnumerateObject().Select(static field => field.Name).Except(["class", "args"], StringComparer.Ordinal),
            ];
            found.Dropped.AddRange(extraFields.Select(static name => "the unknown field " + name));
            if (isDead && stored.TryGetProperty("backtrace", out _))
                found.Dropped.Add("backtrace");
            // Resque jobs have no ids, so the deduplication key uses the job's list position. It also includes a hash of the
            // content, because workers may have consumed jobs since an interrupted import, which shifts the positions.
            string content = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(found, type),
                    Payload = JsonText.Parse(job.GetProperty("args").GetRawText()),
                    MaxAttempts = 1,
                    Headers =
                        isDead
                            ? SourceMetadata.Header(
                                "resque",
                                found,
                                stored,
                                "payload",
                                "queue",
                                "exception",
                                "error",
                                "backtrace"
                            )
                        : extraFields.Length > 0 ? SourceMetadata.Header("resque", found, job, "class", "args")
                        : null,
                    State = isDead ? JobState.Dead : null,
                    Error = isDead ? $"{TextOf(stored, "exception")}: {TextOf(stored, "error")}" : null,
                    Unique = SourceJob.UniqueBy("resque", entry.Number.ToString(CultureInfo.InvariantCulture), content),
                },
            };
        });
}
