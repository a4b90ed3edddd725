using Hangfire.States;
using RaftQueue.Client;

namespace RaftQueue.Hangfire;

/// <summary>
/// Reconciles two notions of a finished parent. For the cluster, a dead job is finished: its dependents die with it, or become
/// ready if they run after a failure. For Hangfire, only Succeeded and Deleted are final, so all of them are still awaiting.
/// </summary>
/// <remarks>
/// A worker therefore polls the ancestors of an <c>OnAnyFinishedState</c> continuation. A third <c>onDependencyFailure</c> policy
/// would avoid that, but would add a concept to the state machine and to every client for one Hangfire option.
/// </remarks>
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
    /// Deletes the continuations that need a job's success, as Hangfire does when that job is deleted. The cluster would end them
    /// too, but without their filters, and would restore them if the job is retried. Each deletion calls this in turn.
    /// </summary>
    public static void DeleteChildren(StorageConnection connection, string id)
    {
        ILookup<string, string>? outer = connection.AwaitingChildren;
        connection.AwaitingChildren ??= (
            Blocking.Wait(() => connection.Storage.Client.Administration.GetFlowAsync(id))?.Jobs ?? []
        )
            .Where(job => job is { State: JobState.Blocked or JobState.Dead, DependsOn: [_] })
            .ToLookup(job => job.DependsOn[0], job => job.Id, StringComparer.Ordinal);
        try
        {
            foreach (string child in connection.AwaitingChildren[id])
            {
                if (connection.FindObserved(child) is not { } job || !NeedsSuccess(job))
                    continue;
                new BackgroundJobStateChanger().ChangeState(
                    new(connection.Storage, connection, child, DeletedWithParent(), AwaitingState.StateName)
                );
            }
        }
        finally
        {
            connection.AwaitingChildren = outer;
        }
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

    /// <summary>Cancels a continuation of a deleted job, so that a retry of that job does not restore it.</summary>
    public static async Task CancelAsync(RaftQueueClient client, string id)
    {
        try
        {
            await client.CancelAsync(id).ConfigureAwait(false);
        }
        catch (RaftQueueException exception) when (exception.Code == "wrong_state")
        {
            await TryCancelDeadAsync(client, id).ConfigureAwait(false);
        }
    }

    /// <summary>Returns whether Hangfire regards a job as deleted, or null if there is no such job.</summary>
    public static async Task<bool?> IsDeletedAsync(RaftQueueClient client, string id) =>
        await StoredJob.FindAsync(client, id).ConfigureAwait(false) is { } job
            ? await StateNameAsync(client, job).ConfigureAwait(false) == DeletedState.StateName
            : null;

    public static DeletedState DeletedWithParent() => new() { Reason = "Its parent was deleted." };

    public static bool NeedsSuccess(JobInfo job) =>
        (job.IsFinished && job.Reason == DependencyReason) || StoredJob.PayloadOf(job)?.NeedsSuccess == true;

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
