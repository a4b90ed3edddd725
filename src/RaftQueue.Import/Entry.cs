using StackExchange.Redis;

namespace RaftQueue.Import;

/// <summary>An element of a <see cref="RedisCollection"/>.</summary>
/// <param name="Value">A job or a job id.</param>
/// <param name="Score">The score, in a sorted set.</param>
/// <param name="Number">For sources without job ids, a sequence number that is unique within the collection.</param>
internal readonly record struct Entry(RedisValue Value, double Score = 0, long Number = 0);
