using System.Text.Json.Serialization;

namespace RaftQueue.Client.Administration;

/// <summary>The result of a backfill or of its dry run.</summary>
public sealed record Backfill
{
    /// <summary>One job for each occurrence, the earliest first.</summary>
    public required IReadOnlyList<BackfillJob> Jobs { get; init; }

    /// <summary>The <see cref="ScheduleInfo.ETag"/> of the definition from which the occurrences were computed.</summary>
    [JsonPropertyName("etag")]
    public required string ETag { get; init; }
}
