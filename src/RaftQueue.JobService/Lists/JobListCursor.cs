namespace RaftQueue.JobService;

/// <summary>The end of a page of jobs, after which the next page starts.</summary>
/// <param name="Job">The last job that was listed or examined.</param>
/// <param name="NewestFirst">The order of the listing.</param>
/// <param name="ScanId">
/// If not null, a scan for text may end a page before it is complete (see <see cref="JobPage.Progress"/>). The same cursor then
/// continues the scan. The value must be unique to one listing.
/// </param>
public readonly record struct JobListCursor(JobPosition Job, bool NewestFirst, Guid? ScanId = null);
