using RaftQueue.Jobs;
using RaftQueue.Jobs.Views;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;

namespace RaftQueue.JobService;

/// <summary>Reads a job's dependencies, and prepares dependencies on jobs in other shards. Thread-safe.</summary>
public sealed class DependencyService(Node node)
{
    /// <summary>
    /// Asks the shards of the given jobs to retain their outcomes, because a job that depends on them is about to be enqueued in
    /// another shard (see <see cref="HoldDependenciesCommand"/>). Adds the jobs that do not exist to <paramref name="missing"/>.
    /// Returns the outcome of a command that did not succeed, after ending the other holds, or null if all did.
    /// </summary>
    internal async Task<CommandOutcome?> HoldAsync(Caller caller, IEnumerable<JobId> jobs, HashSet<JobId> missing)
    {
        ArgumentNullException.ThrowIfNull(missing);
        ILookup<bool, JobId> byExistingShard = jobs.Distinct().ToLookup(job => job.Shard.Value < node.Shards.Count);
        missing.UnionWith(byExistingShard[false]);
        JobId[][] shards = [.. byExistingShard[true].GroupBy(job => job.Shard).Select(shard => shard.ToArray())];
        CommandOutcome[] outcomes = await Task.WhenAll(shards.Select(held => HoldAsync(caller, held))).ConfigureAwait(false);
        CommandOutcome? failed = null;
        var held = new List<JobId>();
        foreach ((JobId[] ids, CommandOutcome outcome) in shards.Zip(outcomes))
        {
            if (outcome is not { Kind: OutcomeKind.Applied, Code: ResultCode.Ok })
            {
                failed ??= outcome;
                continue;
            }

            missing.UnionWith(Positions(outcome).Select(position => ids[position]));
            held.AddRange(ids);
        }

        if (failed is not null)
            await EndHoldsAsync(held.Except(missing)).ConfigureAwait(false);
        caller.ThrowIfDenied(Array.Find(outcomes, static one => one.Code is ResultCode.Forbidden or ResultCode.Unauthorized));
        return failed;
    }

    /// <summary>
    /// Ends holds that no subscription will follow, so that the jobs no longer count as having dependents. The outcome is not
    /// needed, because a hold also ends after <see cref="JobLimits.DependencyHoldMs"/>.
    /// </summary>
    internal Task EndHoldsAsync(IEnumerable<JobId> jobs) =>
        Task.WhenAll(
            jobs.GroupBy(static job => job.Shard)
                .Select(shard =>
                    node.SubmitOwnedAsync(shard.Key, CommandType.HoldDependencies, HoldBody([.. shard], ends: true)).AsTask()
                )
        );

    /// <summary>
    /// Reads up to <c>maxRows</c> of a job's dependencies, starting at index <c>first</c>. The result is encoded by
    /// <see cref="JobStore.TryWriteDependencies"/> and includes the total number of dependencies.
    /// </summary>
    /// <returns>The read, and whether the caller may see the dependencies' results, as a worker may for a leased job.</returns>
    public async ValueTask<(ReadOutcome Read, bool ShowsResults)> ReadAsync(
        Caller caller,
        JobId job,
        int first,
        int maxRows,
        ReadConsistency consistency
    )
    {
        bool showsResults = true;
        if (!caller.IsUnchecked)
        {
            ReadOutcome dependent = await node.ReadJobAsync(job, withPayload: false, waitMs: 0, consistency)
                .ConfigureAwait(false);
            if (!dependent.Found)
                return (dependent, false);
            showsResults = JobAccess.RequireDependencies(caller, dependent);
        }

        ReadOutcome read = await node.ReadAsync(job.Shard, consistency, (job, first, maxRows), static (store, page, into) =>
                store.TryWriteDependencies(page.job, page.first, page.maxRows, new MessagePackWriter(into))
            )
            .ConfigureAwait(false);
        return (read, showsResults);
    }

    /// <summary>
    /// Requires that the jobs are in the caller's queues, and adds those that do not exist to <paramref name="missing"/>. Those
    /// must not be submitted, because another queue may have had such an id or be about to get it. Returns false if a read fails.
    /// </summary>
    internal Task<bool> TryRequireAllAsync(Caller caller, IEnumerable<JobId> jobs, HashSet<JobId> missing) =>
        TryReadAllAsync(jobs, missing, (job, read) =>
        {
            if (!caller.MayUse(JobAccess.ViewOf(read).Queue))
                throw caller.Outside($"The dependency {job}");
        });

    /// <summary>
    /// Requires that the parents of external jobs are in the caller's queues. One that does not exist is not, because another
    /// queue may be about to get its id. Returns whether all are leased, or null if a read fails.
    /// </summary>
    internal async Task<bool?> CheckParentsAsync(Caller caller, IEnumerable<JobId> parents)
    {
        var missing = new HashSet<JobId>();
        bool areLeased = true;
        bool isRead = await TryReadAllAsync(parents, missing, (parent, read) =>
            {
                JobView job = JobAccess.ViewOf(read);
                if (!caller.MayUse(job.Queue))
                    throw caller.Outside($"The parent {parent}");
                areLeased &= job.State == JobState.Leased;
            })
            .ConfigureAwait(false);
        if (caller.IsRestricted && missing.Count > 0)
            throw caller.Outside($"The parent {missing.First()} does not exist or");
        return isRead ? areLeased && missing.Count == 0 : null;
    }

    /// <summary>
    /// Checks what the shard of a waiting job cannot: that the jobs it names in other shards exist and are external. Neither an
    /// id nor whether its job is external ever changes, so the check remains valid. The jobs' outcomes are then retained for <see
    /// cref="JobLimits.DependencyHoldMs"/>, which covers the arrival of the subscriptions. Returns false if a step fails.
    /// </summary>
    internal async Task<bool> TryPrepareWaitsAsync(Caller caller, FollowUpTargets targets)
    {
        JobId[] remote =
        [
            .. targets.Waits.SelectMany(static wait => wait.Jobs.Where(job => job.Shard != wait.Shard)).Except(targets.Missing),
        ];
        bool isRead = await TryReadAllAsync(remote, targets.Missing, (job, read) =>
            {
                // The hold reports a moved job as missing, as the waiting job's own shard would.
                if (JobAccess.ViewOf(read) is { IsExternal: false, MovedTo.IsNone: true })
                    targets.NotExternal.Add(job);
            })
            .ConfigureAwait(false);
        JobId[] external = [.. remote.Except(targets.Missing).Except(targets.NotExternal)];
        return isRead && await HoldAsync(caller, external, targets.Missing).ConfigureAwait(false) is null;
    }

    /// <summary>Reads jobs linearizably. Returns false if a read fails.</summary>
    private async Task<bool> TryReadAllAsync(IEnumerable<JobId> jobs, HashSet<JobId> missing, Action<JobId, ReadOutcome> onFound)
    {
        foreach (IGrouping<ShardId, JobId> shard in jobs.Distinct().GroupBy(static job => job.Shard))
        {
            ReadConsistency consistency = ReadConsistency.Linearizable;
            foreach (JobId job in shard)
            {
                ReadOutcome read = await node.ReadJobAsync(job, withPayload: false, waitMs: 0, consistency).ConfigureAwait(false);
                if (!read.Decided)
                    return false;
                if (!read.Found)
                    missing.Add(job);
                else
                    onFound(job, read);
                consistency = ReadConsistency.Stale; // the first read has brought the shard up to date
            }
        }

        return true;
    }

    private Task<CommandOutcome> HoldAsync(Caller caller, JobId[] jobs) =>
        node.SubmitOwnedAsync(jobs[0].Shard, CommandType.HoldDependencies, caller.AddTo(HoldBody(jobs, ends: false))).AsTask();

    private static byte[] HoldBody(JobId[] jobs, bool ends)
    {
        using var body = new PooledBuffer();
        HoldDependenciesCommand.Write(new MessagePackWriter(body), jobs, ends);
        return body.WrittenSpan.ToArray();
    }

    private static int[] Positions(CommandOutcome outcome)
    {
        bool isRead =
            CommandResultReader.TryRead(outcome.Result.Span, out CommandResultReader result)
            & result.Body.TryOpenRows(out int count);
        int[] positions = new int[count];
        for (int i = 0; i < count; i++)
            isRead &= result.Body.TryReadInt32(out positions[i]);
        Invariant.That(isRead, "the result of a hold can be read");
        return positions;
    }
}
