namespace RaftQueue.Jobs;

/// <summary>Helpers for dead-lettering and moving jobs. Both operations create a copy of the job in another queue.</summary>
internal static class JobCopies
{
    /// <summary>
    /// Returns whether nothing refers to the job's id, which a copy would not have: no dependency, no dependent, and no outside
    /// system that has yet to complete it or sends it messages.
    /// </summary>
    public static bool CanCopy(ShardState state, in JobRecord job) => ObstacleOf(state, job) is null;

    /// <summary>Returns why <see cref="CanCopy"/> is false, or null.</summary>
    public static SkipReason? ObstacleOf(ShardState state, in JobRecord job)
    {
        if (!state.Jobs.Rare(job).DependsOn.IsEmpty || state.Dependencies.HasDependents(job.Sequence))
            return SkipReason.HasDependencies;
        if (state.Mailboxes.Exists(job))
            return SkipReason.HasMessages;
        bool staysExternal =
            (state.Gates.KeepsWaitingExternalJobs && job.AwaitsEvent)
            || (state.Gates.KeepsFinishedExternalJobs && state.Jobs.Rare(job).IsExternal);
        return staysExternal ? SkipReason.External : null;
    }

    /// <summary>
    /// Returns the job's parent, schedule and resume state, and the payload and options that the producer gave it, except for its
    /// due time and expiry. The spans are valid until the next call of <see cref="JobTable.Rare"/>.
    /// </summary>
    public static JobSpec SpecOf(ShardState state, in JobRecord job)
    {
        JobTable jobs = state.Jobs;
        RareFields rare = jobs.Rare(job);
        ProducerSettings own = job.ProducerSettings;
        return new JobSpec
        {
            PayloadKind = job.PayloadKind,
            Payload = jobs.ReadBlob(job.Payload),
            ContentType = rare.ContentType,
            Content = rare.Content,
            Priority = own.HasFlag(ProducerSettings.Priority) ? job.Priority : null,
            Group = own.HasFlag(ProducerSettings.Group) ? rare.Group : default,
            UnorderedGroup = job.Has(JobFlags.Grouped) ? default : rare.Group,
            Limits = rare.Limits,
            UniqueKey = rare.UniqueKey,
            MaxAttempts = own.HasFlag(ProducerSettings.MaxAttempts) ? (int)job.MaxAttempts : null,
            Retry = own.HasFlag(ProducerSettings.Retry) ? rare.Retry : null,
            TimeoutMs = own.HasFlag(ProducerSettings.Timeout) ? rare.TimeoutMs : null,
            KeepMs = own.HasFlag(ProducerSettings.Keep) ? rare.KeepMs : null,
            KeepDeadMs = own.HasFlag(ProducerSettings.KeepDead) ? rare.KeepDeadMs : null,
            Parent = rare.Parent,
            IsExternal = rare.IsExternal,
            Schedule = state.Gates.CopiesKeepSchedule ? rare.Schedule : default,
            ScheduledForMs = rare.ScheduledForMs,
            ResumeState = jobs.ReadBlob(jobs.Run.BlobsOf(job.Run).ResumeState),
        };
    }
}
