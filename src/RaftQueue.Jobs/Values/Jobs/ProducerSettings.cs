namespace RaftQueue.Jobs;

/// <summary>
/// Flags for the settings that were given explicitly when a job was enqueued. If the job is copied to another queue, the copy
/// keeps these settings and takes the others from that queue's defaults. The flag values are part of the stored format.
/// </summary>
[Flags]
internal enum ProducerSettings : byte
{
    None = 0,
    MaxAttempts = 1,
    Retry = 2,
    Timeout = 4,
    Keep = 8,
    KeepDead = 16,
    Group = 32,
    Priority = 64,
}
