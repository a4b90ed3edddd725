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
        (await MembersAsync("resque:workers").ConfigureAwait(false)).FirstOrDefault() is { } worker ? $"the worker {worker}" : null;

    public override async Task<IReadOnlyList<Place>> FindPlacesAsync() =>
    [
        .. (await MembersAsync("resque:queues").ConfigureAwait(false)).Select(static queue => new Place("resque:queue:" + queue, JobKind.Waiting, End.Left, queue)),
        new Place("resque:failed", JobKind.Dead, End.Left),
    ];

    public override Task<IReadOnlyList<FoundJob>> ReadAsync(Place place, IReadOnlyList<Entry> entries) =>
        Task.FromResult<IReadOnlyList<FoundJob>>([.. entries.Select(entry => Read(place, entry))]);

    public static FoundJob Read(Place place, Entry entry) => Read(place, entry, id: null, () =>
    {
        string text = entry.Value.ToString();
        JsonElement stored = Parse(text);
        bool isDead = place.Kind == JobKind.Dead;
        JsonElement job = isDead ? stored.GetProperty("payload") : stored;
        string queue = place.Queue ?? stored.GetProperty("queue").GetString()!;
        string type = job.GetProperty("class").GetString()!;
        var found = new FoundJob(entry, queue, type) { Kind = place.Kind };
        if (TextOf(stored, "retried_at") is not null) return found; // The job was requeued as another entry.
        // The key includes the content, because workers may have consumed jobs since an interrupted import, which shifts the
        // positions.
        string content = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
        return found with
        {
            Job = new NewJob
            {
                Type = TypeOf(type),
                Payload = JsonText.Parse(job.GetProperty("args").GetRawText()),
                MaxAttempts = 1,
                Headers = isDead ? Kept.Header("resque", stored, "payload", "queue", "exception", "error", "backtrace") : null,
                State = isDead ? JobState.Dead : null,
                Error = isDead ? $"{TextOf(stored, "exception")}: {TextOf(stored, "error")}" : null,
                Unique = FoundJob.UniqueBy("resque", entry.Number.ToString(CultureInfo.InvariantCulture), content),
            },
        };
    });
}
