namespace RaftQueue.Client;

/// <summary>A wait in a <see cref="ResumeDocument"/>: its range in <see cref="JobInfo.Dependencies"/>.</summary>
/// <param name="Digest">The <see cref="ChildDigest"/>, unless a function built the list or the wait is for an event.</param>
/// <param name="Failed">The jobs that were "dead" or "cancelled" when the wait returned, by their index within the wait.</param>
/// <param name="Reason">The reason of a failed event.</param>
/// <param name="Error">The beginning of a failed event's error.</param>
/// <param name="FollowUps">The number of follow-up jobs that were added before the wait, or null for none.</param>
/// <param name="Logged">True once the wait's end has been written to the job's log.</param>
internal sealed record StoredWait(
    int First,
    int Count,
    string? Digest = null,
    IReadOnlyDictionary<int, string>? Failed = null,
    string? Reason = null,
    string? Error = null,
    int? FollowUps = null,
    bool? Logged = null
)
{
    public bool IsValid() => First >= 0 && Count >= 0 && Failed?.Values.All(state => state is "dead" or "cancelled") != false;

    public bool IsWithin(JobInfo job) => (long)First + Count <= job.Dependencies.Count;

    /// <summary>Returns this wait with the failures among its jobs, or null if none of them is new.</summary>
    public StoredWait? WithNewFailures(JobDependency[] jobs, bool isEvent)
    {
        Dictionary<int, string> failed = Failed is null ? [] : new(Failed);
        foreach ((int index, JobDependency job) in jobs.Index().Where(each => each.Item.State != JobState.Succeeded))
            failed.TryAdd(index, job.State == JobState.Cancelled ? "cancelled" : "dead");
        if (failed.Count == (Failed?.Count ?? 0))
            return null;
        return isEvent
            ? new(First, Count, Digest, failed, jobs[0].Reason, ErrorOf(jobs[0]), FollowUps, Logged)
            : this with
            {
                Failed = failed,
            };
    }

    /// <summary>Returns a job as the handler first saw it, because an operator may have retried it since.</summary>
    public JobDependency AsRecorded(JobDependency job, int index)
    {
        if (Failed?.GetValueOrDefault(index) is not { } recorded)
            return job;
        JobState state = recorded == "dead" ? JobState.Dead : JobState.Cancelled;
        if (job.State == state && ((Reason ?? Error) is null || (job.Reason == Reason && ErrorOf(job) == Error)))
            return job;
        return new JobDependency(job.Id)
        {
            State = state,
            Reason = Reason,
            Error = Error,
        };
    }

    private static string? ErrorOf(JobDependency job) => job.Error is { } error ? ResumeDocument.Truncate(error) : null;
}
