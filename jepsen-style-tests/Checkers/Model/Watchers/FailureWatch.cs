using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// A job that failed stays until someone deals with it, unless its retention was set. So do a job that died with it, and a job
/// that succeeded with unread messages. Lack of space removes such a job only after 14 days, or the time that was set
/// when it finished.
/// </summary>
internal sealed class FailureWatch(JobModel model, Action<string> report, bool ignoresVersion)
    : PromiseWatch(model, report, ignoresVersion)
{
    private static readonly long FormerRetentionMs = (long)TimeSpan.FromDays(14).TotalMilliseconds;

    private readonly HashSet<ModelJob> _withUnreadMessages = [];
    private readonly HashSet<ModelJob> _withShortRetention = [];

    private protected override void Attach()
    {
        Model.LeaseEnded += (job, by) =>
        {
            if (by is "ack" or "reschedule" && IsActive && job.Mailbox.Unread(job.ResumeState, includesSkipped: true).Count > 0)
                _withUnreadMessages.Add(job);
            else
                _withUnreadMessages.Remove(job);
        };
        Model.Changed += job =>
        {
            if (job.FinishedAt == Model.Now && Model.Settings.DefaultKeepDeadMs < FormerRetentionMs)
                _withShortRetention.Add(job);
        };
        Model.Evicting += (job, isForSpace) =>
        {
            bool isRetentionSet =
                job.Spec.KeepDeadMs is not null
                || Model.Settings.IsDefaultKeepDeadSet
                || Model.Settings.DefaultKeepDeadMs != FormerRetentionMs;
            if (IsActive && !isRetentionSet && NeedsAttention(job) && !(isForSpace && HasServedItsTime(job)))
                Report(
                    $"job {job.Sequence} is removed although it is {job.State} ({job.Reason}), and no client has dealt with it"
                );
        };
    }

    private bool HasServedItsTime(ModelJob job) =>
        Model.Now - job.FinishedAt >= FormerRetentionMs || _withShortRetention.Contains(job);

    private bool NeedsAttention(ModelJob job) =>
        job switch
        {
            { State: JobState.Succeeded } => job.Mailbox.HasMessages && _withUnreadMessages.Contains(job),
            { State: JobState.Dead, Reason: JobReason.Attempts or JobReason.Nacked } => true,
            { State: JobState.Dead, Reason: JobReason.Dependency } => !job.Unmet.ContainsValue(DependencyStatus.Lost)
                && job.Unmet.Any(each =>
                    each is { Value: DependencyStatus.Failed, Key.Job: { State: JobState.Dead, IsRemoved: false } }
                ),
            _ => false,
        };
}
