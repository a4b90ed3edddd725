using StackExchange.Redis;

namespace RaftQueue.Import.Sources;

/// <summary>A source that stores each job in its own hash, which can exist without an entry in any collection.</summary>
internal interface IJobHashes
{
    string KeyOf(RedisCollection collection, Entry entry);

    /// <summary>Returns a key's queue, if it is known, and whether its job has finished, if it is a job.</summary>
    Task<(string? Queue, bool? IsFinished)> InspectAsync(string key, RedisType type);
}
