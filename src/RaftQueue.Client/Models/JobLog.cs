using System.Text.Json.Serialization;

namespace RaftQueue.Client.Models;

/// <summary>The newest 64 KiB of what a job's attempts have logged.</summary>
/// <param name="Lines">The lines, oldest first.</param>
/// <param name="Dropped">The number of earlier lines that the log no longer holds.</param>
public sealed record JobLog([property: JsonPropertyName("logs")] IReadOnlyList<JobLogLine> Lines, long Dropped = 0);
