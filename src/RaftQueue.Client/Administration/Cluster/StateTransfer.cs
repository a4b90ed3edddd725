namespace RaftQueue.Client.Administration;

/// <summary>The progress of a node that is fetching missing state or replacing corrupt pages from other nodes.</summary>
internal sealed record StateTransfer
{
    /// <summary>
    /// The current phase: <c>verifying</c>, <c>resuming</c>, <c>comparing</c>, <c>fetching</c>, <c>waiting</c> or
    /// <c>installing</c>.
    /// </summary>
    public string? Phase { get; init; }

    /// <summary>The id of the source node.</summary>
    public int? From { get; init; }

    /// <summary>
    /// The log index of the state being fetched. It is 0 until the index is known, and when the transfer only repairs corrupt
    /// pages.
    /// </summary>
    public long Index { get; init; }

    public long PagesDone { get; init; }

    /// <summary>The number of differing or corrupt pages found so far, including those already fetched.</summary>
    public long PagesNeeded { get; init; }

    public long Bytes { get; init; }
}
