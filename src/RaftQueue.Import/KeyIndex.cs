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

    /// <summary>The keys that SCAN lists, but that an ACL makes inaccessible.</summary>
    public SortedSet<string> Forbidden { get; } = new(StringComparer.Ordinal);

    /// <exception cref="IOException">The scan would not see every key.</exception>
    public static async Task<KeyIndex> ScanAsync(IDatabase redis)
    {
        var index = new KeyIndex();
        foreach (IServer server in await RedisPrimaries.FindAsync(redis.Multiplexer).ConfigureAwait(false))
        {
            IAsyncEnumerable<RedisKey[]> pages = server.KeysAsync(redis.Database, pageSize: PageKeys).Chunk(PageKeys);
            await foreach (RedisKey[] page in pages.ConfigureAwait(false))
            {
                RedisType?[] types = await Task.WhenAll(page.Select(key => TypeAsync(redis, key))).ConfigureAwait(false);
                for (int i = 0; i < page.Length; i++)
                {
                    if (types[i] is { } type)
                        index.Add(page[i].ToString(), type);
                    else
                        index.Forbidden.Add(page[i].ToString());
                }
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

    /// <summary>Returns a key's type, or null if an ACL forbids access to the key.</summary>
    private static async Task<RedisType?> TypeAsync(IDatabase redis, RedisKey key)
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
            return null;
        }
    }
}
