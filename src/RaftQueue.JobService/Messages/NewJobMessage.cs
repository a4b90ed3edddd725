namespace RaftQueue.JobService;

/// <summary>A message for a job. All values are UTF-8.</summary>
/// <param name="Payload">JSON text, or empty if there is none.</param>
/// <param name="Key">Identifies the message among those of its job, or is empty.</param>
/// <param name="UniqueKey">The unique key of the job, or empty if the job is addressed by its id.</param>
public sealed record NewJobMessage(byte[] Name, byte[] Payload, byte[] Key, byte[] UniqueKey);
