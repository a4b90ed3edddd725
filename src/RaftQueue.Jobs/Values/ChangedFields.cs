namespace RaftQueue.Jobs;

/// <summary>The job fields that a <see cref="CommandType.Change"/> command sets. All other fields are left unchanged.</summary>
[Flags]
public enum ChangedFields : byte
{
    None = 0,

    /// <summary>The payload and its content type.</summary>
    Payload = 1,
    Priority = 2,

    /// <summary>The job's due time.</summary>
    Schedule = 4,
    Tags = 8,

    /// <summary>Clears the job's resume state, as a new payload also does.</summary>
    ResumeState = 16,
    All = Payload | Priority | Schedule | Tags | ResumeState,
}
