namespace RaftQueue.Import;

/// <summary>The end of a <see cref="RedisCollection"/> that holds the next job. Producers write to the other end.</summary>
internal enum ReadEnd
{
    /// <summary>The lowest score of a sorted set.</summary>
    Lowest,

    /// <summary>Read from the left end of a Redis list, because new jobs are pushed on the right.</summary>
    Left,

    /// <summary>Jobs are read from the right end of the Redis list, because producers push them on the left.</summary>
    Right,
}
