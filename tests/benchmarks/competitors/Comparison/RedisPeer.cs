using StackExchange.Redis;

namespace RaftQueue.Competitors;

/// <summary>A Redis stream with a consumer group. The client pipelines the calls of all callers over one connection.</summary>
internal sealed class RedisPeer(ConnectionMultiplexer connection, string stream) : IPeer
{
    private const string Group = "workers";

    private readonly IDatabase _database = connection.GetDatabase();

    /// <summary>Connects and creates the stream.</summary>
    /// <param name="address">The host and port.</param>
    /// <param name="stream">The name of a stream that does not exist yet.</param>
    public static async Task<IPeer> OpenAsync(string address, string stream)
    {
        ConnectionMultiplexer connection = await ConnectionMultiplexer.ConnectAsync(address);
        await connection.GetDatabase().StreamCreateConsumerGroupAsync(stream, Group, StreamPosition.Beginning);
        return new RedisPeer(connection, stream);
    }

    public async Task<string> EnqueueAsync() => (await _database.StreamAddAsync(stream, "payload", IPeer.Payload)).ToString();

    public Task EnqueueBatchAsync(int jobs) => Task.WhenAll(Enumerable.Range(0, jobs).Select(_ => EnqueueAsync()));

    public async Task<IReadOnlyList<string>> FinishAsync(int maxJobs)
    {
        StreamEntry[] entries = await _database.StreamReadGroupAsync(
            stream,
            Group,
            "worker",
            StreamPosition.NewMessages,
            maxJobs
        );
        if (entries.Length == 0)
            return [];
        RedisValue[] ids = [.. entries.Select(entry => entry.Id)];
        await Task.WhenAll(_database.StreamAcknowledgeAsync(stream, Group, ids), _database.StreamDeleteAsync(stream, ids));
        return [.. ids.Select(id => id.ToString())];
    }

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
