using System.Text.Json.Serialization;

namespace RaftQueue.Client.Models;

/// <summary>
/// A job's transition from one state to another. If <see cref="IsGap"/> is true, only <see cref="Id"/> is meaningful.
/// </summary>
public sealed record JobEvent
{
    /// <summary>The position of this event in the stream, after which a client can resume.</summary>
    [JsonIgnore]
    public string Id { get; init; } = "";

    /// <summary>
    /// Whether events may have been missed at this point. A node buffers only a few seconds of events under heavy load, and none
    /// from before it started.
    /// </summary>
    [JsonIgnore]
    public bool IsGap { get; init; }

    /// <summary>The job id.</summary>
    public string Job { get; init; } = "";

    public string Queue { get; init; } = "";

    /// <summary>The previous state, or null if the job is new.</summary>
    public JobState? From { get; init; }

    /// <summary>The new state, or null if the job was deleted before it finished.</summary>
    public JobState? To { get; init; }

    public DateTimeOffset At { get; init; }
}
