namespace RaftQueue.Jobs;

/// <summary>
/// The settings that a job's producer gave explicitly. A copy of the job in another queue keeps these, and takes the others from
/// that queue's defaults. The bits are stored in pages.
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
}
