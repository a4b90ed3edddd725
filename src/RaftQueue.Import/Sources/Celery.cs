using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Celery, which stores messages in a list per queue and priority. Messages that a worker had reserved, including all that
/// are due later, are stored in a hash. Each is converted to what Celery would have sent to this cluster's SQS endpoint, so that
/// Celery workers can continue processing it.
/// </summary>
internal sealed class Celery(IDatabase redis) : Source(redis)
{
    private const string Binding = "_kombu.binding.";
    private const string Inbox = "celery.pidbox"; // The control queue of the workers.
    private const string Separator = "\u0006\u0016";
    private const string Taken = "unacked_index";
    private const string TakenMessages = "unacked";
    private const int MostAttempts = 1_000_000; // Celery counts retries itself.
    private static readonly RetryOptions AtOnce = new() { Backoff = Backoff.Fixed, Base = TimeSpan.Zero, Jitter = 0 };

    /// <summary>
    /// SQS allows few characters in queue names. Celery replaces the others, and its workers poll the resulting name.
    /// </summary>
    public override string NameHere(string queue) => string.Concat(queue.Select(static letter => letter switch
    {
        '-' or '_' => letter,
        '.' => '-',
        _ => char.IsAscii(letter) && (char.IsPunctuation(letter) || char.IsSymbol(letter)) ? '_' : letter,
    }));

    public override async Task<string?> FindWorkerAsync()
    {
        string? inbox = (await MembersAsync(Binding + Inbox).ConfigureAwait(false)).FirstOrDefault();
        return inbox is null ? null : $"the worker {inbox.Split(Separator)[^1].Replace('.' + Inbox, "", StringComparison.Ordinal)}";
    }

    public override async Task<IReadOnlyList<Place>> FindPlacesAsync()
    {
        var places = new List<Place>();
        foreach (string binding in await KeysAsync(Binding + "*").ConfigureAwait(false))
        {
            if (binding[Binding.Length..] is Inbox or "reply." + Inbox or "celeryev") continue;
            foreach (string member in await MembersAsync(binding).ConfigureAwait(false))
            {
                string queue = member.Split(Separator)[^1];
                if (places.Exists(place => place.Queue == queue)) continue; // Two routes lead to the same queue.
                string[] others = [.. Enumerable.Range(1, 9).Select(priority => $"{queue}{Separator}{priority}")];
                long[] lengths = await Task.WhenAll(others.Select(key => Redis.ListLengthAsync(key))).ConfigureAwait(false);
                bool hasPriorities = lengths.Any(static length => length > 0);
                places.AddRange(others.Where((_, i) => lengths[i] > 0).Prepend(queue).Select(key => new Place(key, JobKind.Waiting, End.Right, queue, hasPriorities)));
            }
        }

        return [new Place(Taken, JobKind.Waiting, HasPriorities: places.Exists(static place => place.HasPriorities)), .. places];
    }

    public override async Task<IReadOnlyList<FoundJob>> ReadAsync(Place place, IReadOnlyList<Entry> entries)
    {
        if (place.Key != Taken) return [.. entries.Select(entry => Read(place, entry, entry.Value.ToString()))];
        RedisValue[] messages = await Redis.HashGetAsync(TakenMessages, [.. entries.Select(static entry => entry.Value)]).ConfigureAwait(false);
        return [.. entries.Select((entry, i) => messages[i].IsNull ? new FoundJob(entry, "?", entry.Value.ToString()) : Read(place, entry, messages[i].ToString()))];
    }

    public override void Remove(ITransaction transaction, Place place, FoundJob found)
    {
        if (place.Key == Taken) _ = transaction.HashDeleteAsync(TakenMessages, found.Entry.Value);
    }

    /// <summary>
    /// Converts a message. For a reserved message, <paramref name="text"/> is an array of the message, its exchange and its
    /// queue.
    /// </summary>
    public static FoundJob Read(Place place, Entry entry, string text) => Read(place, entry, id: null, () =>
    {
        JsonElement stored = Parse(text);
        JsonElement message = place.Key == Taken ? stored[0] : stored;
        string queue = place.Queue ?? stored[2].GetString()!;
        JsonElement headers = message.GetProperty("headers");
        string id = headers.GetProperty("id").GetString()!;
        DateTimeOffset? due = TimeOf(headers, "eta");
        var found = new FoundJob(entry, queue, id) { Kind = due is null ? place.Kind : NumberOf(headers, "retries") > 0 ? JobKind.Retrying : JobKind.Scheduled };
        if (IsPartOfMore(message)) return found with { Stays = "is part of a chain or chord" };
        DateTimeOffset now = DateTimeOffset.UtcNow;
        DateTimeOffset start = due > now ? due.Value : now;
        return found with
        {
            Job = new NewJob
            {
                Type = TypeOf(headers.GetProperty("task").GetString()!),
                Payload = JsonText.FromString(Convert.ToBase64String(Encoding.UTF8.GetBytes(message.GetRawText()))),
                RunAt = due,
                ExpireAfter = TimeOf(headers, "expires") is { } end ? TimeSpan.FromMilliseconds(Math.Max(1, Math.Floor((end - start).TotalMilliseconds))) : null,
                Priority = PriorityOf(place, message.TryGetProperty("properties", out JsonElement properties) ? NumberOf(properties, "priority") : null),
                MaxAttempts = MostAttempts,
                Retry = AtOnce,
                // Empty, because a queue's default headers would appear as SQS attributes.
                Headers = new Dictionary<string, string>(StringComparer.Ordinal),
                // A retried task keeps its id, so the key includes the retry count.
                Unique = FoundJob.UniqueBy("celery", queue, id, (NumberOf(headers, "retries") ?? 0).ToString(CultureInfo.InvariantCulture)),
            },
        };
    });

    /// <summary>Detects chains and chords. Only JSON bodies can be inspected; pickled messages are imported unchanged.</summary>
    private static bool IsPartOfMore(JsonElement message)
    {
        if (TextOf(message, "content-type") != "application/json") return false;
        string body = message.GetProperty("body").GetString()!;
        bool isPacked = message.TryGetProperty("properties", out JsonElement properties) && TextOf(properties, "body_encoding") == "base64";
        JsonElement task = Parse(isPacked ? Encoding.UTF8.GetString(Convert.FromBase64String(body)) : body);
        return HasMore(task[2], "chain") || HasMore(task[2], "chord");
    }

    private static bool HasMore(JsonElement task, string name) =>
        task.TryGetProperty(name, out JsonElement more) && more.ValueKind != JsonValueKind.Null && more.GetRawText() != "[]";

    /// <summary>A time without an offset is in UTC, regardless of the application's time zone.</summary>
    private static DateTimeOffset? TimeOf(JsonElement headers, string name) =>
        TextOf(headers, name) is { } text ? DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal) : null;
}
