namespace RaftQueue.JobService;

/// <summary>The end of a page of jobs, after which the next page starts.</summary>
public readonly record struct JobListCursor(JobPosition Job, bool NewestFirst);
