namespace RaftQueue.Client;

/// <summary>A message that a job's handler has received.</summary>
/// <param name="Name">The name that the sender gave the message.</param>
/// <param name="Index">The message's position among those of its job with the same name, from 0.</param>
/// <param name="Payload">The message's data.</param>
/// <param name="SentAt">When the cluster stored the message.</param>
public sealed record JobMessage<T>(string Name, int Index, T Payload, DateTimeOffset SentAt);
