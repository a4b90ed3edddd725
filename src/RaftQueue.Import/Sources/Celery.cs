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
    private const string Inbox = "celery.pidbox"; // Celery's channel for worker control commands.
    private const string Separator = "\u0006\u0016";
    private const string UnackedIndex = "unacked_index";
    private const string UnackedMessages = "unacked";
    private const int MaxAttempts = 1_000_000; // Effectively unlimited, because Celery limits retries itself.
    private static readonly RetryOptions RetryImmediately = new()
    {
        Backoff = Backoff.Fixed,
        Base = TimeSpan.Zero,
        Jitter = 0,
    };

    /// <summary>
    /// Returns the name under which Celery polls this queue over SQS. SQS allows few characters in queue names, so Celery
    /// replaces the others.
    /// </summary>
    public override string MapQueueName(string queue) =>
        string.Concat(
            queue.Select(static letter =>
                letter switch
                {
                    '-' or '_' => letter,
                    '.' => '-',
                    _ => char.IsAscii(letter) && (char.IsPunctuation(letter) || char.IsSymbol(letter)) ? '_' : letter,
                }
            )
        );

    public override async Task<string?> FindWorkerAsync()
    {
        string? inbox = (await MembersAsync(Binding + Inbox).ConfigureAwait(false)).FirstOrDefault();
        return inbox is null
            ? null
            : $"the worker {inbox.Split(Separator)[^1].Replace('.' + Inbox, "", StringComparison.Ordinal)}";
    }

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        var collections = new List<RedisCollection>();
        foreach (string binding in await KeysAsync(Binding + "*").ConfigureAwait(false))
        {
            if (binding[Binding.Length..] is Inbox or "reply." + Inbox or "celeryev")
                continue;
            foreach (string member in await MembersAsync(binding).ConfigureAwait(false))
            {
                string queue = member.Split(Separator)[^1];
                if (collections.Exists(collection => collection.Queue == queue))
                    continue; // Already found through another routing binding.
                string[] others = [.. Enumerable.Range(1, 9).Select(priority => $"{queue}{Separator}{priority}")];
                long[] lengths = await Task.WhenAll(others.Select(key => Redis.ListLengthAsync(key))).ConfigureAwait(false);
                bool hasPriorities = lengths.Any(static length => length > 0);
                collections.AddRange(
                    others
                        .Where((_, i) => lengths[i] > 0)
                        .Prepend(queue)
                        .Select(key => new RedisCollection(key, JobKind.Waiting, ReadEnd.Right, queue, hasPriorities))
                );
            }
        }

        return
        [
            new RedisCollection(
                UnackedIndex,
                JobKind.Waiting,
                HasPriorities: collections.Exists(static collection => collection.HasPriorities)
            ),
            .. collections,
        ];
    }

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        if (collection.Key != UnackedIndex)
            return [.. entries.Select(entry => Read(collection, entry, entry.Value.ToString()))];
        RedisValue[] messages = await Redis
            .HashGetAsync(UnackedMessages, [.. entries.Select(static entry => entry.Value)])
            .ConfigureAwait(false);
        return
        [
            .. entries.Select(
                (entry, i) =>
                    messages[i].IsNull
                        ? new SourceJob(entry, "?", entry.Value.ToString())
                        : Read(collection, entry, messages[i].ToString())
            ),
        ];
    }

    public override void Remove(ITransaction transaction, RedisCollection collection, SourceJob found)
    {
        if (collection.Key == UnackedIndex)
            _ = transaction.HashDeleteAsync(UnackedMessages, found.Entry.Value);
    }

    /// <summary>
    /// Converts a message. For a reserved message, <paramref name="text"/> is an array of the message, its exchange and its
    /// queue.
    /// </summary>
    public static SourceJob Read(RedisCollection collection, Entry entry, string text) => Read(collection, entry, id: null, () =>
        {
            JsonElement stored = Parse(text);
            JsonElement message = collection.Key == UnackedIndex ? stored[0] : stored;
            string queue = collection.Queue ?? stored[2].GetString()!;
            JsonElement headers = message.GetProperty("headers");
            string id = headers.GetProperty("id").GetString()!;
            DateTimeOffset? due = TimeOf(headers, "eta");
            var found = new SourceJob(entry, queue, id)
            {
                Kind =
                    due is null ? collection.Kind
                    : NumberOf(headers, "retries") > 0 ? JobKind.Retrying
                    : JobKind.Scheduled,
            };
            if (IsPartOfWorkflow(message))
                return found with { SkipReason = "is part of a chain or chord" };
            DateTimeOffset now = DateTimeOffset.UtcNow;
            DateTimeOffset start = due > now ? due.Value : now;
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(headers.GetProperty("task").GetString()!),
                    Payload = JsonText.FromString(Convert.ToBase64String(Encoding.UTF8.GetBytes(message.GetRawText()))),
                    RunAt = due,
                    ExpireAfter = TimeOf(headers, "expires") is { } end
                        ? TimeSpan.FromMilliseconds(Math.Max(1, Math.Floor((end - start).TotalMilliseconds)))
                        : null,
                    Priority = PriorityOf(
                        collection,
                        message.TryGetProperty("properties", out JsonElement properties) ? NumberOf(properties, "priority") : null
                    ),
                    MaxAttempts = MaxAttempts,
                    Retry = RetryImmediately,
                    // Set explicitly empty headers. Otherwise the job would get the queue's default headers, which Celery would
                    // receive as SQS message attributes.
                    Headers = new Dictionary<string, string>(StringComparer.Ordinal),
                    // A retried Celery task keeps its id, so the deduplication key also includes the retry count.
                    Unique = SourceJob.UniqueBy(
                        "celery",
                        queue,
                        id,
                        (NumberOf(headers, "retries") ?? 0).ToString(CultureInfo.InvariantCulture)
                    ),
                },
            };
        });

    /// <summary>
    /// Returns whether a task is part of a Celery chain or chord, which cannot be imported. Only JSON bodies can be inspected, so
    /// the result is false for pickled messages.
    /// </summary>
    private static bool IsPartOfWorkflow(JsonElement message)
    {
        if (TextOf(message, "content-type") != "application/json")
            return false;
        string body = message.GetProperty("body").GetString()!;
        bool isPacked =
            message.TryGetProperty("properties", out JsonElement properties) && TextOf(properties, "body_encoding") == "base64";
        JsonElement task = Parse(isPacked ? Encoding.UTF8.GetString(Convert.FromBase64String(body)) : body);
        return HasLink(task[2], "chain") || HasLink(task[2], "chord");
    }

    private static bool HasLink(JsonElement task, string name) =>
        task.TryGetProperty(name, out JsonElement more) && more.ValueKind != JsonValueKind.Null && more.GetRawText() != "[]";

    /// <summary>
    /// Reads a timestamp header. Celery writes a time without an offset in UTC, regardless of the application's time zone.
    /// </summary>
    private static DateTimeOffset? TimeOf(JsonElement headers, string name) =>
        TextOf(headers, name) is { } text
            ? DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal)
            : null;
}
