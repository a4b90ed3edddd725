using System.Globalization;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Sidekiq, which stores JSON in a list per queue, and one sorted set each for scheduled, retrying and dead jobs.
/// </summary>
internal sealed class Sidekiq(IDatabase redis) : Source(redis)
{
    private const int DefaultRetries = 25;

    public override async Task<string?> FindWorkerAsync()
    {
        foreach (string process in await MembersAsync("processes").ConfigureAwait(false))
        {
            if (await Redis.KeyExistsAsync(process).ConfigureAwait(false)) return $"the process {process}";
        }

        return null;
    }

    public override async Task<IReadOnlyList<Place>> FindPlacesAsync() =>
    [
        .. (await MembersAsync("queues").ConfigureAwait(false)).Select(static queue => new Place("queue:" + queue, JobKind.Waiting, End.Right, queue)),
        new Place("schedule", JobKind.Scheduled),
        new Place("retry", JobKind.Retrying),
        new Place("dead", JobKind.Dead),
    ];

    public override Task<IReadOnlyList<FoundJob>> ReadAsync(Place place, IReadOnlyList<Entry> entries) =>
        Task.FromResult<IReadOnlyList<FoundJob>>([.. entries.Select(entry => Read(place, entry))]);

    public static FoundJob Read(Place place, Entry entry) => Read(place, entry, id: null, () =>
    {
        JsonElement job = Parse(entry.Value.ToString());
        string queue = place.Queue ?? job.GetProperty("queue").GetString()!;
        string id = job.GetProperty("jid").GetString()!;
        bool isDead = place.Kind == JobKind.Dead;
        return new FoundJob(entry, queue, id)
        {
            Kind = place.Kind,
            Job = new NewJob
            {
                Type = TypeOf(TextOf(job, "wrapped") ?? job.GetProperty("class").GetString()!),
                Payload = JsonText.Parse(job.GetProperty("args").GetRawText()),
                RunAt = place.Kind is JobKind.Scheduled or JobKind.Retrying ? TimeOf(entry.Score) : null,
                MaxAttempts = AttemptsOf(job, isDead),
                Headers = Kept.Header("sidekiq", job, "class", "wrapped", "args", "queue"),
                State = isDead ? JobState.Dead : null,
                Error = isDead ? $"{TextOf(job, "error_class")}: {TextOf(job, "error_message")}" : null,
                Unique = FoundJob.UniqueBy("sidekiq", queue, RailsId(job) ?? id),
            },
        };
    });

    /// <summary>Returns the remaining attempts. A dead job gets all its attempts back, in case it is retried manually.</summary>
    private static int AttemptsOf(JsonElement job, bool isDead)
    {
        int retries = job.TryGetProperty("retry", out JsonElement retry) && retry.ValueKind == JsonValueKind.False ? 0 : NumberOf(job, "retry") ?? DefaultRetries;
        int done = isDead ? 0 : NumberOf(job, "retry_count") + 1 ?? 0; // retry_count is 0 after the first failure.
        return Math.Max(1, retries + 1 - done);
    }

    /// <summary>Returns the Active Job id and execution count, because a retry by Rails is a new job for Sidekiq.</summary>
    private static string? RailsId(JsonElement job)
    {
        JsonElement args = job.GetProperty("args");
        bool isOfRails = job.TryGetProperty("wrapped", out _) && args.ValueKind == JsonValueKind.Array && args.GetArrayLength() == 1 && args[0].ValueKind == JsonValueKind.Object;
        if (!isOfRails) return null;
        return TextOf(args[0], "job_id") is { } id ? string.Create(CultureInfo.InvariantCulture, $"{id}:{NumberOf(args[0], "executions") ?? 0}") : null;
    }
}
