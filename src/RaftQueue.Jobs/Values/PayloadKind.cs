namespace RaftQueue.Jobs;

/// <summary>The format of a job's payload.</summary>
public enum PayloadKind : byte
{
    /// <summary>The job has no payload, which reads as JSON null.</summary>
    None = 0,

    /// <summary>JSON text, stored exactly as it was received.</summary>
    Json = 1,
    Bytes = 2,
}
