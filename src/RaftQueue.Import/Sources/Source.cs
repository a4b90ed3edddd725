using System.Text.RegularExpressions;
using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>Describes where a queue system stores its jobs in Redis, and how to convert them.</summary>
internal abstract class Source(IDatabase redis, KeyIndex keys, string prefix)
{
    private static readonly TimeSpan MatchTimeout = TimeSpan.FromMinutes(1);

    protected IDatabase Redis => redis;

    public KeyIndex Keys => keys;

    /// <summary>A regular expression for the keys, without the prefix, that hold no work or are checked separately.</summary>
    public abstract string KnownKeys { get; }

    /// <summary>The text that all keys of the application begin with, including any separator.</summary>
    public string Prefix => prefix;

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

    /// <summary>Returns the prefixes under which the database may hold data of this system, possibly with repetitions.</summary>
    public abstract IEnumerable<string> FindPrefixes();

    /// <summary>Returns the prefixes of other applications that begin with this one's.</summary>
    public virtual IEnumerable<string> FindNestedPrefixes() => FindPrefixes().Where(other => other.Length > prefix.Length);

    /// <summary>Returns whether a value of an unknown key may be a serialized job.</summary>
    public virtual bool ResemblesJob(string text) => text.Contains("\"args\"", StringComparison.Ordinal);

    /// <summary>Returns the settings of the queues.</summary>
    public abstract Task<IReadOnlyList<SourceQueue>> FindQueuesAsync();

    /// <summary>Returns the keys under the prefix that hold jobs or schedules in a form that cannot be imported.</summary>
    public abstract Task<IReadOnlyList<UnreadData>> FindUnreadAsync();

    public abstract Task<IReadOnlyList<SourceJob>> ReadAsync(RedisCollection collection, IReadOnlyList<Entry> entries);

    /// <summary>
    /// Removes a job's additional data from Redis, that is, anything other than its entry in <c>collection</c> and the keys in
    /// <see cref="SourceJob.Keys"/>.
    /// </summary>
    public virtual void Remove(ITransaction transaction, RedisCollection collection, SourceJob found) { }

    /// <summary>Returns the collections that exist with the expected type.</summary>
    protected IReadOnlyList<RedisCollection> Existing(IEnumerable<RedisCollection> collections) =>
        [
            .. collections.Where(one =>
                keys.TypeOf(one.Key) == (one.Next == ReadEnd.Lowest ? RedisType.SortedSet : RedisType.List)
            ),
        ];

    /// <summary>Describes the keys that match a regular expression after the prefix.</summary>
    protected IEnumerable<UnreadData> Unread(string pattern, string content) =>
        keys.Under(prefix)
            .Where(key => Regex.IsMatch(key, pattern, RegexOptions.None, MatchTimeout))
            .Select(key => new UnreadData(prefix + key, content));

    /// <summary>Returns the beginnings of the keys that match a regular expression.</summary>
    protected IEnumerable<string> PrefixesMatching(string pattern) =>
        keys.Under("")
            .Select(key => Regex.Match(key, pattern, RegexOptions.None, MatchTimeout))
            .Where(static one => one.Success)
            .Select(static one => one.Value);

    /// <summary>Returns the members of a set under the prefix.</summary>
    protected async Task<IEnumerable<string>> MembersAsync(string set) =>
        keys.TypeOf(prefix + set) == RedisType.Set
            ? (await redis.SetMembersAsync(prefix + set).ConfigureAwait(false))
                .Select(static member => member.ToString())
                .Order(StringComparer.Ordinal)
            : [];

    /// <summary>Reads the hashes of jobs, for sources whose collections contain only ids.</summary>
    protected async Task<Dictionary<string, RedisValue>[]> HashesAsync(IEnumerable<string> names) =>
        [
            .. (await Task.WhenAll(names.Select(key => redis.HashGetAllAsync(key))).ConfigureAwait(false)).Select(static hash =>
                hash.ToDictionary(static field => field.Name.ToString(), static field => field.Value, StringComparer.Ordinal)
            ),
        ];
}
