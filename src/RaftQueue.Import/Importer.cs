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
    private readonly Source _source;
    private readonly string _name;
    private readonly RedisAddress _address;

    private Importer(string name, RedisAddress address, ConnectionMultiplexer connection)
    {
        _name = name;
        _address = address;
        _connection = connection;
        IDatabase redis = connection.GetDatabase();
        _source = name switch
        {
            "sidekiq" => new Sidekiq(redis),
            "resque" => new Resque(redis),
            "celery" => new Celery(redis),
            "rq" => new Rq(redis),
            "bullmq" => new BullMq(redis),
            _ => throw new ArgumentException($"Unsupported source: {name}.", nameof(name)),
        };
    }

    /// <summary>
    /// Whether jobs can be imported without deleting them from Redis. False if the source has no job ids, because a repeated
    /// import could then not recognize the jobs and would duplicate them.
    /// </summary>
    public bool CanCopy => _source.HasIds;

    /// <summary>Connects to the Redis server of a queue system.</summary>
    /// <param name="source"><c>sidekiq</c>, <c>resque</c>, <c>celery</c>, <c>rq</c> or <c>bullmq</c>.</param>
    /// <exception cref="IOException">Redis is unreachable, or authentication failed.</exception>
    public static Task<Importer> ConnectAsync(string source, RedisAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return CallRedisAsync(address, async () =>
            new Importer(source, address, await ConnectionMultiplexer.ConnectAsync(address.ToOptions()).ConfigureAwait(false))
        );
    }

    /// <summary>
    /// Returns a description of a worker that is still active or that died without deregistering, or null if there is none.
    /// </summary>
    /// <exception cref="IOException">Redis is unreachable.</exception>
    public Task<string?> FindWorkerAsync() => CallRedisAsync(_address, _source.FindWorkerAsync);

    /// <summary>Moves or copies all jobs that existed at the start, and returns the results by queue.</summary>
    /// <exception cref="IOException">Redis is unreachable.</exception>
    /// <exception cref="RaftQueueException">
    /// The cluster is unreachable or rejects all jobs. Jobs that were already moved are safe.
    /// </exception>
    public Task<IReadOnlyDictionary<string, QueueTally>> RunAsync(RaftQueueClient client, ImportOptions options) =>
        CallRedisAsync(_address, () => new Mover(_connection.GetDatabase(), _source, _name, client, options).RunAsync());

    public ValueTask DisposeAsync() => _connection.DisposeAsync();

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
