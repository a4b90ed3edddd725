using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>A message that the cluster has stored. The job's handler may not have received it yet.</summary>
/// <param name="JobId">The id of the job that has the message.</param>
/// <param name="Index">The message's position among those of its job with the same name, from 0.</param>
/// <param name="Duplicate">Whether the job already had a message with the same key, which it keeps instead.</param>
public sealed record SentMessage([property: JsonPropertyName("job")] string JobId, int Index, bool Duplicate = false);
