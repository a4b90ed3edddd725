namespace RaftQueue.Client.Administration;

/// <summary>The number of jobs in each state in a queue.</summary>
public sealed record JobCounts
{
    public long Scheduled { get; init; }

    public long Ready { get; init; }

    public long Blocked { get; init; }

    public long Leased { get; init; }

    public long Succeeded { get; init; }

    public long Dead { get; init; }

    public long Cancelled { get; init; }

    /// <summary>The number of jobs that are scheduled, ready, blocked or leased.</summary>
    [System.Text.Json.Serialization.JsonIgnore]
    public long Unfinished => Scheduled + Ready + Blocked + Leased;
}
