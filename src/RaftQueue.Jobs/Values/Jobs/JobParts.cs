namespace RaftQueue.Jobs;

/// <summary>
/// Selects the optional parts to include when a job is read; the job's small fields are always included. Omitted parts are not
/// copied, and an omitted payload is not even read.
/// </summary>
[Flags]
public enum JobParts : ushort
{
    None = 0,
    Payload = 1,

    /// <summary>
    /// The first <see cref="JobLimits.PayloadPreviewBytes"/> bytes of the payload. It has no effect together with
    /// <see cref="Payload"/>.
    /// </summary>
    PayloadStart = 2,
    TagsAndHeaders = 4,
    Result = 8,
    Progress = 16,
    Error = 32,
    Attempts = 64,

    /// <summary>The job's dependencies with their results, and its dependents.</summary>
    Dependencies = 128,
    ResumeState = 256,
    Run = Result | Progress | Error | Attempts,
    All = Payload | TagsAndHeaders | Run | Dependencies | ResumeState,
}
