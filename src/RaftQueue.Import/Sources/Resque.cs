using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Resque, which stores JSON in a list per queue, and one list of all failed jobs. Jobs have no ids and are attempted once.
/// </summary>
internal sealed class Resque(IDatabase redis) : Source(redis)
{
    public override bool HasIds => false;

    public override async Task<string?> FindWorkerAsync() =>
        (await MembersAsync("resque:workers").ConfigureAwait(false)).FirstOrDefault() is { } worker
            ? $"the worker {worker}"
            : null;

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync() =>
        [
            .. (await MembersAsync("resque:queues").ConfigureAwait(false)).Select(static queue => new RedisCollection(
                "resque:queue:" + queue,
                JobKind.Waiting,
                ReadEnd.Left,
                queue
            )),
            new RedisCollection("resque:failed", JobKind.Dead, ReadEnd.Left),
        ];

    public override Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries) =>
        Task.FromResult<IReadOnlyList<SourceJob>>([.. entries.Select(entry => Read(collection, entry))]);

    public static SourceJob Read(RedisCollection collection, Entry entry) => Read(collection, entry, id: null, () =>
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
            // Resque jobs have no ids, so the deduplication key uses the job's list position. It also includes a hash of the
            // content, because workers may have consumed jobs since an interrupted import, which shifts the positions.
            string content = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(type),
                    Payload = JsonText.Parse(job.GetProperty("args").GetRawText()),
                    MaxAttempts = 1,
                    Headers = isDead
                        ? SourceMetadata.Header("resque", stored, "payload", "queue", "exception", "error", "backtrace")
                        : null,
                    State = isDead ? JobState.Dead : null,
                    Error = isDead ? $"{TextOf(stored, "exception")}: {TextOf(stored, "error")}" : null,
                    Unique = SourceJob.UniqueBy("resque", entry.Number.ToString(CultureInfo.InvariantCulture), content),
                },
            };
        });
}
