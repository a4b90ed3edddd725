using System.Text.RegularExpressions;
using RaftQueue.Import.Sources;
using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>
/// Finds the keys under a source's prefix that the import would neither read nor recognize. It must run before any job is removed
/// from its collection.
/// </summary>
internal sealed class KeyAudit(IDatabase redis, Source source, Func<string, bool> isWanted)
{
    private const int PageEntries = 1000;
    private const int SampleEntries = 10;
    private const int SampleBytes = 4096;
    private const int MaxKeysPerKind = 100;

    public async Task<IReadOnlyList<UnreadData>> RunAsync(IEnumerable<UnreadData> reported)
    {
        var known = new Regex($"^({source.KnownKeys})$", RegexOptions.ExplicitCapture, TimeSpan.FromMinutes(1));
        string[] excluded = [.. source.FindNestedPrefixes().Distinct(StringComparer.Ordinal), "raftqueue:import:"];
        var keys = source
            .Keys.All.Keys.Where(key =>
                key.StartsWith(source.Prefix, StringComparison.Ordinal) && !known.IsMatch(key[source.Prefix.Length..])
            )
            .Where(key => !excluded.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal)))
            .ToHashSet(StringComparer.Ordinal);
        keys.ExceptWith(reported.Select(static data => data.Key));
        foreach (RedisCollection collection in await source.FindCollectionsAsync().ConfigureAwait(false))
            await ExcludeAsync(keys, collection).ConfigureAwait(false);
        var found = new List<UnreadData?>();
        foreach (string[] page in keys.Order(StringComparer.Ordinal).Chunk(PageEntries))
            found.AddRange(await Task.WhenAll(page.Select(DescribeAsync)).ConfigureAwait(false));
        found.AddRange(
            source
                .Keys.Forbidden.Where(key => key.StartsWith(source.Prefix, StringComparison.Ordinal))
                .Select(static key => new UnreadData(key, "data that this Redis user may not read"))
        );
        return
        [
            .. found
                .OfType<UnreadData>()
                .GroupBy(static data => data.Content, StringComparer.Ordinal)
                .SelectMany(kind => Shorten([.. kind])),
        ];
    }

    private UnreadData[] Shorten(UnreadData[] kind) =>
        kind.Length <= MaxKeysPerKind
            ? kind
            :
            [
                .. kind[..MaxKeysPerKind],
                kind[0] with
                {
                    Key = source.Prefix + "*",
                    Content = $"{kind.Length - MaxKeysPerKind} more keys with {kind[0].Content}",
                },
            ];

    /// <summary>Excludes a collection and its jobs. Concurrent insertions can repeat an entry, but cannot hide one.</summary>
    private async Task ExcludeAsync(HashSet<string> keys, RedisCollection collection)
    {
        keys.Remove(collection.Key);
        if (source is not IJobHashes hashes)
            return;
        for (long first = 0; ; first += PageEntries)
        {
            RedisValue[] page = await RangeAsync(collection.Key, first, PageEntries).ConfigureAwait(false);
            keys.ExceptWith(page.Select(value => hashes.KeyOf(collection, new Entry(value))));
            if (page.Length < PageEntries)
                return;
        }
    }

    private async Task<UnreadData?> DescribeAsync(string key)
    {
        RedisType type = source.Keys.All[key];
        if (source is IJobHashes hashes)
        {
            (string? queue, bool? isFinished) = await hashes.InspectAsync(key, type).ConfigureAwait(false);
            if (isFinished == true || (queue is not null && !isWanted(queue)))
                return null;
            if (isFinished == false)
                return new UnreadData(key, "an unfinished job that is in no known list");
        }

        // Strings are usually locks or counters, and without a prefix a key may belong to any application.
        bool mayBeWork =
            (source.Prefix.Length > 0 && type != RedisType.String)
            || (await SampleAsync(key, type).ConfigureAwait(false)).Any(value => source.ResemblesJob(value.ToString()));
        if (!await redis.KeyExistsAsync(key).ConfigureAwait(false))
            return null; // The key has expired since the scan.
        return new UnreadData(key, mayBeWork ? "unknown data that may be jobs" : "unknown data", mayBeWork);
    }

    private Task<RedisValue[]> RangeAsync(string key, long first, int count) =>
        source.Keys.All[key] == RedisType.List
            ? redis.ListRangeAsync(key, first, first + count - 1)
            : redis.SortedSetRangeByRankAsync(key, first, first + count - 1);

    private async Task<IEnumerable<RedisValue>> SampleAsync(string key, RedisType type) =>
        type switch
        {
            RedisType.String => [await redis.StringGetRangeAsync(key, 0, SampleBytes - 1).ConfigureAwait(false)],
            RedisType.List or RedisType.SortedSet => await RangeAsync(key, 0, SampleEntries).ConfigureAwait(false),
            RedisType.Set => await redis.SetRandomMembersAsync(key, SampleEntries).ConfigureAwait(false),
            RedisType.Hash => await redis
                .HashScanAsync(key)
                .Take(SampleEntries)
                .Select(static field => field.Value)
                .ToArrayAsync()
                .ConfigureAwait(false),
            RedisType.Stream => (await redis.StreamRangeAsync(key, count: SampleEntries).ConfigureAwait(false))
                .SelectMany(static entry => entry.Values)
                .Select(static field => field.Value),
            _ => [],
        };
}
