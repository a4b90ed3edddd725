using Hangfire.States;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Hangfire;

/// <summary>
/// Reconciles two notions of a finished parent. For the cluster, a dead job is finished: its dependents die with it, or become
/// ready if they run after a failure. For Hangfire, only Succeeded and Deleted are final, so all of them are still awaiting.
/// </summary>
internal static class Continuations
{
    private const string DependencyReason = "dependency";

    /// <summary>Returns a job's state in Hangfire's terms, which for a continuation may depend on its ancestors.</summary>
    public static async Task<string> StateNameAsync(RaftQueueClient client, JobInfo job)
    {
        if (DiedWithParent(job))
            return await IsParentDeletedAsync(client, job).ConfigureAwait(false)
                ? DeletedState.StateName
                : AwaitingState.StateName;
        return !job.IsFinished && !job.CancelRequested && await MustWaitAsync(client, job).ConfigureAwait(false)
            ? AwaitingState.StateName
            : StoredJob.StateNameOf(job);
    }

    /// <summary>Returns whether the job continues a parent that has died, and that Hangfire does not regard as deleted.</summary>
    public static async Task<bool> MustWaitAsync(RaftQueueClient client, JobInfo job) =>
        job.Dependencies is [{ State: JobState.Dead }] && !await IsParentDeletedAsync(client, job).ConfigureAwait(false);

    /// <summary>
    /// Cancels the continuations that died with a job, at any depth, as Hangfire does when that job is deleted. The deepest come
    /// first, so that no continuation is restored by the retry of its parent.
    /// </summary>
    public static async Task CancelDescendantsAsync(RaftQueueClient client, string id)
    {
        Flow? flow = await client.Administration.GetFlowAsync(id).ConfigureAwait(false);
        ILookup<string, string> children = (flow?.Jobs ?? [])
            .Where(job => job is { State: JobState.Dead, Reason: DependencyReason, DependsOn: [_] })
            .ToLookup(job => job.DependsOn[0], job => job.Id, StringComparer.Ordinal);
        List<string> descendants = [.. children[id]];
        for (int i = 0; i < descendants.Count; i++)
            descendants.AddRange(children[descendants[i]]);
        foreach (string descendant in Enumerable.Reverse(descendants))
            await TryCancelDeadAsync(client, descendant).ConfigureAwait(false);
    }

    /// <summary>
    /// Cancels a continuation that died with its parent. A dead job cannot be cancelled, so it is retried first, which only
    /// blocks it while its parent is dead. Returns null if the job cannot be retried, because it or its parent was removed.
    /// </summary>
    public static async Task<JobInfo?> TryCancelDeadAsync(RaftQueueClient client, string id)
    {
        try
        {
            await client.RetryAsync(id).ConfigureAwait(false);
            return await client.CancelAsync(id).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == "wrong_state")
        {
            return null;
        }
    }

    public static bool IsBlockedByParent(JobInfo job) => job is { State: JobState.Blocked, Reason: DependencyReason };

    public static bool DiedWithParent(JobInfo job) => job is { State: JobState.Dead, Reason: DependencyReason };

    /// <summary>A parent that died with its own parent counts as deleted if that one does.</summary>
    private static async Task<bool> IsParentDeletedAsync(RaftQueueClient client, JobInfo job)
    {
        while (job.Dependencies is [{ State: JobState.Dead or JobState.Cancelled } dependency])
        {
            JobInfo? parent = await client.GetJobAsync(dependency.Id).ConfigureAwait(false);
            if (parent is null || parent.State == JobState.Cancelled)
                return true;
            if (!DiedWithParent(parent))
                return false;
            job = parent;
        }

        return false;
    }
}
