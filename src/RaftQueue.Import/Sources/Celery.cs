using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftQueue.Client;
using StackExchange.Redis;
using static RaftQueue.Import.Sources.SourceValues;

namespace RaftQueue.Import.Sources;

/// <summary>
/// Reads Celery, which stores messages in a list per queue and priority. Messages that a worker had reserved, including all that
/// are due later, are stored in a hash. Each is converted to what Celery would have sent to this cluster's SQS endpoint, so that
/// Celery workers can continue processing it.
/// </summary>
internal sealed class Celery(IDatabase redis, KeyIndex keys, string prefix) : Source(redis, keys, prefix)
{
    private const string Binding = "_kombu.binding.";
    private const string Inbox = "celery.pidbox"; // Celery's channel for worker control commands.
    private const string UnackedIndex = "unacked_index";
    private const string UnackedMessages = "unacked";
    private const int MaxAttempts = 1_000_000; // Effectively unlimited, because Celery limits retries itself.
    private const int StatusBytes = 64; // A result begins with its status in every serialization format.

    private IReadOnlyList<CeleryBinding>? _bindings;

    public override string KnownKeys =>
        @"_kombu\.binding\..*|unacked|unacked_mutex|celery-task(set)?-meta-.+|.*celery\.pidbox.*|celeryev\..+";

    public override bool ResemblesJob(string text) => IsTask(text);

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

    public override IEnumerable<string> FindPrefixes() => PrefixesMatching(@"^.*?(?=_kombu\.binding\.)");

    public override async Task<string?> FindWorkerAsync() =>
        (await MembersAsync(Binding + Inbox).ConfigureAwait(false)).FirstOrDefault() is { } inbox
            ? "the worker "
                + (CeleryBinding.Parse(Inbox, inbox)?.Queue ?? inbox).Replace('.' + Inbox, "", StringComparison.Ordinal)
            : null;

    /// <summary>Celery stores no queue settings in Redis.</summary>
    public override Task<IReadOnlyList<SourceQueue>> FindQueuesAsync() => Task.FromResult<IReadOnlyList<SourceQueue>>([]);

    public override async Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync()
    {
        var collections = new List<RedisCollection>();
        IReadOnlyList<CeleryBinding> bindings = await BindingsAsync().ConfigureAwait(false);
        foreach (IGrouping<string, CeleryBinding> queue in bindings.GroupBy(static one => one.Queue, StringComparer.Ordinal))
        {
            string[] others =
            [
                .. Enumerable
                    .Range(1, 9)
                    .SelectMany(priority => queue.Select(binding => $"{Prefix}{queue.Key}{binding.Separator}{priority}"))
                    .Distinct(StringComparer.Ordinal)
                    // With a separator such as ":", the key of a priority can also be the name of another queue.
                    .Where(key => Keys.Contains(key) && !bindings.Any(binding => Prefix + binding.Queue == key)),
            ];
            collections.AddRange(
                others
                    .Prepend(Prefix + queue.Key)
                    .Select(key => new RedisCollection(key, JobKind.Waiting, ReadEnd.Right, queue.Key, others.Length > 0))
            );
        }

        bool hasPriorities = collections.Exists(static collection => collection.HasPriorities);
        return Existing([
            new RedisCollection(Prefix + UnackedIndex, JobKind.Waiting, HasPriorities: hasPriorities),
            .. collections,
        ]);
    }

    /// <summary>
    /// Looks for tasks in all other lists. Their names cannot be predicted, because bindings can be missing or ambiguous.
    /// </summary>
    public override async Task<IReadOnlyList<UnreadData>> FindUnreadAsync()
    {
        var known = (await FindCollectionsAsync().ConfigureAwait(false))
            .Select(static one => one.Key)
            .ToHashSet(StringComparer.Ordinal);
        string[] otherPrefixes =
        [
            .. FindPrefixes().Where(other => other.Length > Prefix.Length).Distinct(StringComparer.Ordinal),
        ];
        bool IsUnknown(string key) =>
            !known.Contains(key) && !otherPrefixes.Any(other => key.StartsWith(other, StringComparison.Ordinal));
        string[] lists = [.. Keys.Under(Prefix, RedisType.List).Select(name => Prefix + name).Where(IsUnknown)];
        RedisValue[] oldest = await Task.WhenAll(lists.Select(key => Redis.ListGetByIndexAsync(key, -1))).ConfigureAwait(false);
        return
        [
            .. await FindUnindexedAsync().ConfigureAwait(false),
            .. lists
                .Where((_, i) => IsTask(oldest[i].ToString()))
                .Select(static key => new UnreadData(key, "tasks of a queue that has no binding")),
            .. Unread("^redbeat::schedule$", "recurring tasks of RedBeat"),
            .. Unread("unacked", "reserved tasks under a custom key")
                .Where(data => IsUnknown(data.Key) && Keys.TypeOf(data.Key) == RedisType.SortedSet),
        ];
    }

    public override async Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries) =>
        await Task.WhenAll((await ReadMessagesAsync(collection, entries).ConfigureAwait(false)).Select(SkipIfRevokedAsync))
            .ConfigureAwait(false);

    public override void Remove(ITransaction transaction, RedisCollection collection, SourceJob found)
    {
        if (collection.Queue is null)
            _ = transaction.HashDeleteAsync(Prefix + UnackedMessages, found.Entry.Value);
    }

    /// <summary>
    /// Converts a message. For a reserved message, <paramref name="text"/> is an array of the message, its exchange and its
    /// routing key.
    /// </summary>
    public static SourceJob Read(
        RedisCollection collection,
        Entry entry,
        string text,
        params IReadOnlyList<CeleryBinding> bindings
    ) => TryRead(collection, entry, id: null, () =>
        {
            JsonElement stored = Parse(text);
            JsonElement message = collection.Queue is null ? stored[0] : stored;
            string queue = collection.Queue ?? QueueOf(stored[1].GetString(), stored[2].GetString()!, bindings);
            JsonElement headers = message.GetProperty("headers");
            string id = headers.GetProperty("id").GetString()!;
            DateTimeOffset? due = HeaderTime(headers, "eta");
            var found = new SourceJob(entry, queue, id)
            {
                Kind =
                    due is null ? collection.Kind
                    : NumberOf(headers, "retries") > 0 ? JobKind.Retrying
                    : JobKind.Scheduled,
            };
            if (IsPartOfWorkflow(message))
                return found with { SkipReason = "is part of a chain or chord" };
            if (queue == SourceJob.UnknownQueue)
                return found with { SkipReason = "is reserved, and its routing key does not identify one queue" };
            JsonElement properties = message.GetProperty("properties");
            return found with
            {
                Job = new NewJob
                {
                    Type = TypeOf(found, headers.GetProperty("task").GetString()!),
                    Payload = JsonText.FromString(Convert.ToBase64String(Encoding.UTF8.GetBytes(message.GetRawText()))),
                    RunAt = due,
                    // The job has no expiry, because a worker must receive an expired task to record it as revoked.
                    Priority = PriorityOf(collection, found, NumberOf(properties, "priority")),
                    MaxAttempts = MaxAttempts,
                    Retry = FixedRetry(TimeSpan.Zero),
                    // Set explicitly empty headers. Otherwise the job would get the queue's default headers, which Celery would
                    // receive as SQS message attributes.
                    Headers = new Dictionary<string, string>(StringComparer.Ordinal),
                    // Retries keep a task's id, and applications can reuse it. The delivery tag identifies one message.
                    Unique = SourceJob.UniqueBy(
                        "celery",
                        queue,
                        id,
                        TextOf(properties, "delivery_tag")
                            ?? (NumberOf(headers, "retries") ?? 0).ToString(CultureInfo.InvariantCulture)
                    ),
                },
            };
        });

    private async Task<IReadOnlyList<SourceJob>> ReadMessagesAsync(RedisCollection collection, IReadOnlyList<Entry> entries)
    {
        if (collection.Queue is not null)
            return [.. entries.Select(entry => Read(collection, entry, entry.Value.ToString()))];
        IReadOnlyList<CeleryBinding> bindings = await BindingsAsync().ConfigureAwait(false);
        RedisValue[] messages = await Redis
            .HashGetAsync(Prefix + UnackedMessages, [.. entries.Select(static entry => entry.Value)])
            .ConfigureAwait(false);
        return
        [
            .. entries.Select(
                (entry, i) =>
                    messages[i].IsNull
                        ? new SourceJob(entry, SourceJob.UnknownQueue, entry.Value.ToString())
                        {
                            SkipReason = "is reserved, but has no data",
                        }
                        : Read(collection, entry, messages[i].ToString(), bindings)
            ),
        ];
    }

    /// <summary>
    /// Workers keep revocations in memory, so the only trace in Redis is a result. The result backend has its own key prefix,
    /// which is usually the broker's or none.
    /// </summary>
    private async Task<SourceJob> SkipIfRevokedAsync(SourceJob found)
    {
        foreach (string resultPrefix in new[] { Prefix, "" }.Distinct(StringComparer.Ordinal))
        {
            string key = $"{resultPrefix}celery-task-meta-{found.Id}";
            if (Keys.All.GetValueOrDefault(key) != RedisType.String)
                continue;
            byte[]? start = await Redis.StringGetRangeAsync(key, 0, StatusBytes - 1).ConfigureAwait(false);
            if (start.AsSpan().IndexOf("REVOKED"u8) >= 0)
                return found.Skip(Cancelled);
        }

        return found;
    }

    private async Task<UnreadData[]> FindUnindexedAsync()
    {
        RedisValue[] tags = await Redis.HashKeysAsync(Prefix + UnackedMessages).ConfigureAwait(false);
        RedisValue[] indexed = await Redis.SortedSetRangeByRankAsync(Prefix + UnackedIndex).ConfigureAwait(false);
        return tags.Except(indexed).Any()
            ? [new UnreadData(Prefix + UnackedMessages, "reserved tasks that the index omits")]
            : [];
    }

    private async Task<IReadOnlyList<CeleryBinding>> BindingsAsync()
    {
        if (_bindings is not null)
            return _bindings;
        var bindings = new List<CeleryBinding>();
        foreach (
            string exchange in Keys.Under(Prefix + Binding).Except([Inbox, "reply." + Inbox, "celeryev"], StringComparer.Ordinal)
        )
        {
            IEnumerable<string> members = await MembersAsync(Binding + exchange).ConfigureAwait(false);
            bindings.AddRange(members.Select(member => CeleryBinding.Parse(exchange, member)).OfType<CeleryBinding>());
        }

        return _bindings = bindings;
    }

    /// <summary>Returns the queue of a reserved message. Without an exchange, the routing key is the queue's name.</summary>
    private static string QueueOf(string? exchange, string routingKey, IReadOnlyList<CeleryBinding> bindings)
    {
        if (string.IsNullOrEmpty(exchange))
            return routingKey;
        string[] queues =
        [
            .. bindings
                .Where(one => one.Routes(exchange, routingKey))
                .Select(static one => one.Queue)
                .Distinct(StringComparer.Ordinal),
        ];
        return queues is [var queue] ? queue : SourceJob.UnknownQueue;
    }

    /// <summary>Returns whether a list element is a Celery message other than a control reply or an event.</summary>
    private static bool IsTask(string text) =>
        text.Contains("\"delivery_tag\"", StringComparison.Ordinal)
        && !text.Contains(Inbox + '"', StringComparison.Ordinal)
        && !text.Contains("\"celeryev\"", StringComparison.Ordinal);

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
    private static DateTimeOffset? HeaderTime(JsonElement headers, string name) =>
        TextOf(headers, name) is { } text
            ? DateTimeOffset.Parse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal)
            : null;
}
