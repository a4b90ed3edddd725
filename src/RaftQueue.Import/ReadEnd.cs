namespace RaftQueue.Import;

/// <summary>The end of a <see cref="RedisCollection"/> that holds the next job. Producers write to the other end.</summary>
internal enum ReadEnd
{
    /// <summary>The lowest score of a sorted set.</summary>
    Lowest,

    /// <summary>The left end of a list that is pushed on the right.</summary>
    Left,

    /// <summary>The right end of a list that is pushed on the left.</summary>
    Right,
}
