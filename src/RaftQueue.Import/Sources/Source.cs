using System.Text.Json;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>Describes where a queue system stores its jobs in Redis, and how to convert them.</summary>
internal abstract class Source(IDatabase redis)
{
    private const int MaxTypeCharacters = 128;

    // The depth limit is generous, because it is up to the server to reject a payload that is nested too deeply.
    private static readonly JsonDocumentOptions DeepJsonOptions = new() { MaxDepth = 1000 };

    protected IDatabase Redis => redis;

    protected IServer Server => redis.Multiplexer.GetServers().First(static server => server.IsConnected && !server.IsReplica);

    /// <summary>Whether the source's jobs have ids, so that jobs with identical content can be distinguished.</summary>
    public virtual bool HasIds => true;

    /// <summary>Maps a source queue name to its name in the cluster.</summary>
    public virtual string MapQueueName(string queue) => queue;

    /// <summary>
    /// Returns a description of a worker that is still active or that died without deregistering, or null if there is none.
    /// </summary>
    public abstract Task<string?> FindWorkerAsync();

    /// <summary>Returns all collections, in the order in which their jobs would run.</summary>
    public abstract Task<IReadOnlyList<RedisCollection>> FindCollectionsAsync();

    public abstract Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries);

    /// <summary>
    /// Removes a job's additional data from Redis, that is, anything other than its entry in <c>collection</c> and the keys in
    /// <see cref="SourceJob.Keys"/>.
    /// </summary>
    public virtual void Remove(ITransaction transaction, RedisCollection collection, SourceJob found) { }

    /// <summary>Converts one entry. An entry that cannot be parsed is left in Redis and reported.</summary>
    protected static SourceJob Read(RedisCollection collection, Entry entry, string? id, Func<SourceJob> read)
    {
        try
        {
            return read();
        }
        catch (Exception exception)
            when (exception
                    is JsonException
                        or InvalidOperationException
                        or KeyNotFoundException
                        or FormatException
                        or ArgumentException
                        or IndexOutOfRangeException
            )
        {
            string text = id ?? entry.Value.ToString();
            return new SourceJob(entry, collection.Queue ?? "?", text[..Math.Min(text.Length, 80)])
            {
                SkipReason = "is not understood",
            };
        }
    }

    protected async Task<IEnumerable<string>> MembersAsync(string set) =>
        (await redis.SetMembersAsync(set).ConfigureAwait(false))
            .Select(static member => member.ToString())
            .Order(StringComparer.Ordinal);

    /// <summary>Returns the keys that match a pattern. This scans the entire database.</summary>
    protected async Task<IReadOnlyList<string>> KeysAsync(string pattern)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal); // SCAN may return a key more than once.
        await foreach (RedisKey key in Server.KeysAsync(redis.Database, pattern, pageSize: 1000).ConfigureAwait(false))
            keys.Add(key.ToString());
        return [.. keys.Order(StringComparer.Ordinal)];
    }

    /// <summary>Reads the hashes of jobs, for sources whose collections contain only ids.</summary>
    protected async Task<Dictionary<string, RedisValue>[]> HashesAsync(IEnumerable<string> keys) =>
        [
            .. (await Task.WhenAll(keys.Select(key => redis.HashGetAllAsync(key))).ConfigureAwait(false)).Select(static hash =>
                hash.ToDictionary(static field => field.Name.ToString(), static field => field.Value, StringComparer.Ordinal)
            ),
        ];

    protected static JsonElement Parse(string json) => JsonElement.Parse(json, DeepJsonOptions);

    protected static string? TextOf(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    protected static int? NumberOf(JsonElement parent, string name) =>
        parent.TryGetProperty(name, out JsonElement value)
        && value.ValueKind == JsonValueKind.Number
        && value.TryGetInt32(out int number)
            ? number
            : null;

    protected static string TextOf(Dictionary<string, RedisValue> hash, string name) => hash.GetValueOrDefault(name).ToString();

    protected static int? NumberOf(Dictionary<string, RedisValue> hash, string name) =>
        hash.GetValueOrDefault(name).TryParse(out int number) ? number : null;

    protected static string TypeOf(string name) => name[..Math.Min(name.Length, MaxTypeCharacters)];

    protected static DateTimeOffset TimeOf(double unixSeconds) => DateTimeOffset.UnixEpoch.AddSeconds(unixSeconds);

    /// <summary>
    /// Converts a source priority to RaftQueue's 0 to 9, or returns null if the queue does not use priorities. In the source,
    /// jobs without a priority run first and larger numbers run later, whereas in RaftQueue larger numbers run first.
    /// </summary>
    protected static int? PriorityOf(RedisCollection collection, int? priority) =>
        collection.HasPriorities ? Math.Clamp(9 - (priority ?? 0), 0, 9) : null;
}
