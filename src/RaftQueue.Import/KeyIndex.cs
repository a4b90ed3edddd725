using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// The names and types of the Redis keys that can describe queues, from one scan of the database. The sources' own lists of
/// queues are not used, because they can be incomplete and do not reveal jobs under other prefixes.
/// </summary>
internal sealed class KeyIndex
{
    private const int PageKeys = 1000;

    // Other hashes are omitted, because some sources store one for every job.
    private static readonly string[] HashSuffixes = [":meta", ":processed", ":work", ":workers", "schedules"];

    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private readonly Dictionary<string, RedisType> _types = new(StringComparer.Ordinal);

    /// <summary>Every accessible key, including those that cannot describe a queue.</summary>
    public Dictionary<string, RedisType> All { get; } = new(StringComparer.Ordinal);

    public static async Task<KeyIndex> ScanAsync(IDatabase redis)
    {
        var index = new KeyIndex();
        foreach (IServer server in redis.Multiplexer.GetServers().Where(static one => one.IsConnected && !one.IsReplica))
        {
            IAsyncEnumerable<RedisKey[]> pages = server.KeysAsync(redis.Database, pageSize: PageKeys).Chunk(PageKeys);
            await foreach (RedisKey[] page in pages.ConfigureAwait(false))
            {
                RedisType[] types = await Task.WhenAll(page.Select(key => TypeAsync(redis, key))).ConfigureAwait(false);
                for (int i = 0; i < page.Length; i++)
                    index.Add(page[i].ToString(), types[i]);
            }
        }

        return index;
    }

    public void Add(string key, RedisType type)
    {
        if (type != RedisType.None)
            All[key] = type;
        bool isKept =
            type is RedisType.List or RedisType.Set or RedisType.SortedSet
            || (type == RedisType.Hash && HashSuffixes.Any(suffix => key.EndsWith(suffix, StringComparison.Ordinal)));
        if (isKept && _names.Add(key))
            _types[key] = type;
    }

    public RedisType TypeOf(string key) => _types.GetValueOrDefault(key);

    public bool Contains(string key) => _types.ContainsKey(key);

    /// <summary>Returns the keys that begin with a prefix, without that prefix and in ordinal order.</summary>
    public IEnumerable<string> Under(string prefix, RedisType? type = null) =>
        _names
            .GetViewBetween(prefix, prefix + char.MaxValue)
            .Where(key => type is null || _types[key] == type)
            .Select(key => key[prefix.Length..]);

    private static async Task<RedisType> TypeAsync(IDatabase redis, RedisKey key)
    {
        try
        {
            return await redis.KeyTypeAsync(key).ConfigureAwait(false);
        }
        catch (RedisServerException exception)
            when (exception.Message.StartsWith("NOPERM", StringComparison.Ordinal)
                && exception.Message.Contains("to access", StringComparison.Ordinal)
            )
        {
            return RedisType.None; // SCAN also lists the keys of other users, which an ACL makes inaccessible.
        }
    }
}
