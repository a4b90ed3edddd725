using RaftQueue.Client;
using RaftQueue.Import.Sources;
using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// Imports the jobs of a Redis-based queue system into a cluster. An interrupted import can be restarted without losing or
/// duplicating jobs.
/// </summary>
public sealed class Importer : IAsyncDisposable
{
    private const string LibraryHintPrefix = " To allow this multiplexer";

    private readonly ConnectionMultiplexer _connection;
    private readonly KeyIndex _keys;
    private readonly Source _source;
    private readonly string _name;
    private readonly RedisAddress _address;
    private readonly bool _isPrefixChosen;

    private Importer(string name, RedisAddress address, string? prefix, ConnectionMultiplexer connection, KeyIndex keys)
    {
        _name = name;
        _address = address;
        _connection = connection;
        _keys = keys;
        _isPrefixChosen = prefix is not null;
        _source = SourceAt(string.IsNullOrEmpty(prefix) ? prefix : prefix + Separator);
    }

    /// <summary>The text between the prefix that an application configures and the rest of a key.</summary>
    private string Separator => _name == "celery" ? "" : ":";

    /// <summary>
    /// Whether jobs can be imported without deleting them from Redis. False if the source has no job ids, because a repeated
    /// import could then not recognize the jobs and would duplicate them.
    /// </summary>
    public bool CanCopy => _source.HasIds;

    /// <summary>Connects to the Redis server of a queue system.</summary>
    /// <param name="source"><c>sidekiq</c>, <c>resque</c>, <c>celery</c>, <c>rq</c> or <c>bullmq</c>.</param>
    /// <param name="prefix">The key prefix or namespace that the application configures, or null for the default.</param>
    /// <exception cref="IOException">Authentication failed, or not every primary of Redis can be scanned.</exception>
    public static Task<Importer> ConnectAsync(string source, RedisAddress address, string? prefix = null)
    {
        ArgumentNullException.ThrowIfNull(address);
        return CallRedisAsync(address, async () =>
        {
            ConnectionMultiplexer connection = await ConnectionMultiplexer
                .ConnectAsync(address.ToOptions())
                .ConfigureAwait(false);
            try
            {
                KeyIndex keys = await KeyIndex.ScanAsync(connection.GetDatabase()).ConfigureAwait(false);
                return new Importer(source, address, prefix, connection, keys);
            }
            catch
            {
                await connection.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        });
    }

    /// <summary>
    /// Returns a description of a worker that is still active or that died without deregistering, or null if there is none.
    /// </summary>
    /// <exception cref="IOException">Redis is unreachable.</exception>
    public Task<string?> FindWorkerAsync() => CallRedisAsync(_address, _source.FindWorkerAsync);

    /// <summary>Moves or copies all jobs that existed at the start.</summary>
    /// <exception cref="IOException">Redis is unreachable.</exception>
    /// <exception cref="RaftQueueException">
    /// The cluster is unreachable or rejects all jobs. Jobs that were already moved are safe.
    /// </exception>
    public Task<ImportReport> RunAsync(RaftQueueClient client, ImportOptions options) => CallRedisAsync(_address, async () =>
        {
            IReadOnlyList<UnreadData> others = await FindOtherPrefixesAsync(client, options).ConfigureAwait(false);
            ImportReport report = await MoverOf(_source, client, options).RunAsync().ConfigureAwait(false);
            return report with { Unread = [.. report.Unread, .. others] };
        });

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    /// <summary>
    /// Finds jobs under other prefixes. They are not imported, because they may belong to another application with the same queue
    /// names. A prefix that the user has chosen excludes the others, unless it does not exist.
    /// </summary>
    private async Task<IReadOnlyList<UnreadData>> FindOtherPrefixesAsync(RaftQueueClient client, ImportOptions options)
    {
        var prefixes = new SortedSet<string>(_source.FindPrefixes(), StringComparer.Ordinal);
        var unread = new List<UnreadData>();
        if (prefixes.Remove(_source.Prefix) && _isPrefixChosen)
            return unread;
        foreach (string prefix in prefixes)
        {
            string option = prefix.Length == 0 ? "" : prefix[..^Separator.Length];
            if (await MoverOf(SourceAt(prefix), client, options).HasJobsAsync().ConfigureAwait(false))
                unread.Add(new UnreadData(prefix + "*", $"jobs under another prefix; import them with --prefix '{option}'"));
        }

        return unread;
    }

    private Mover MoverOf(Source source, RaftQueueClient client, ImportOptions options) =>
        new(_connection.GetDatabase(), source, _name, client, options);

    private Source SourceAt(string? prefix)
    {
        IDatabase redis = _connection.GetDatabase();
        return _name switch
        {
            "sidekiq" => new Sidekiq(redis, _keys, prefix ?? ""),
            "resque" => new Resque(redis, _keys, prefix ?? "resque:"),
            "celery" => new Celery(redis, _keys, prefix ?? ""),
            "rq" => new Rq(redis, _keys, prefix ?? Rq.DefaultPrefix),
            "bullmq" => new BullMq(redis, _keys, prefix ?? "bull:"),
            _ => throw new NotSupportedException($"Unsupported source: {_name}."),
        };
    }

    /// <summary>Converts the Redis library's various exception types into an <see cref="IOException"/>.</summary>
    private static async Task<T> CallRedisAsync<T>(RedisAddress address, Func<Task<T>> call)
    {
        try
        {
            return await call().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RedisException or RedisCommandException or RedisTimeoutException)
        {
            throw new IOException($"{address}: {exception.Message.Split(LibraryHintPrefix)[0]}", exception);
        }
    }
}
