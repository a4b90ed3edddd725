namespace RaftQueue.Jobs.Statistics;

/// <summary>A number in a <see cref="Tally"/>. The values are stored in the statistics file.</summary>
public enum Measure
{
    Enqueued = 0,
    Succeeded = 1,

    /// <summary>Failed attempts, including expired leases.</summary>
    Failed = 2,
    Dead = 3,

    /// <summary>The total duration of the leases that ended.</summary>
    RunMs = 4,

    /// <summary>The highest backlog, or 0 if the backlog did not change.</summary>
    MaxBacklog = 5,

    /// <summary>The backlog before its first change. Valid only if <see cref="MaxBacklog"/> is positive.</summary>
    InitialBacklog = 6,
}
