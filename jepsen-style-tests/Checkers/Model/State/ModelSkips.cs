using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>The reasons for which an operation skips a job.</summary>
internal static class ModelSkips
{
    /// <summary>Returns why a job must stay in its queue, or null.</summary>
    public static SkipReason? OfMove(ModelJob job, string to, VersionGates gates) =>
        to == job.Queue.Name ? SkipReason.SameQueue
        : job.IsInTransit ? SkipReason.Moved
        : job.Dependencies.Count > 0 || job.HasDependents ? SkipReason.HasDependencies
        : job.Mailbox.IsInUse ? SkipReason.HasMessages
        : (gates.KeepsWaitingExternalJobs && job.AwaitsEvent) || (gates.KeepsFinishedExternalJobs && job.IsExternal)
            ? SkipReason.External
        : ModelLines.IsOrdered(job) ? SkipReason.HasVersions
        : null;

    /// <summary>Returns why a job's retry had this result, or null if it succeeded.</summary>
    public static SkipReason? OfRetry(ModelJob job, ResultCode code) =>
        code switch
        {
            ResultCode.Ok => null,
            ResultCode.WrongState when job.MovedTo is not null || job.HasMoved || job.IsInTransit => SkipReason.Moved,
            ResultCode.WrongState => SkipReason.DependencyLost,
            ResultCode.UniqueConflict when !job.IsRemoved && ModelLines.SuccessorOf(job) is { StartedThisRun: true } =>
                SkipReason.Superseded,
            ResultCode.UniqueConflict => SkipReason.UniqueConflict,
            _ => SkipReason.NoLongerMatches,
        };

    /// <summary>Names a result of <see cref="ModelOperation.ProtectionOf"/> for the coverage report.</summary>
    public static string LabelOf(SkipReason protection) =>
        protection switch
        {
            SkipReason.External => "rejections that a bulk operation skipped",
            SkipReason.DependencyRejected => "dependents of rejections that a bulk retry skipped",
            _ => "outdated versions that a bulk retry skipped",
        };
}
