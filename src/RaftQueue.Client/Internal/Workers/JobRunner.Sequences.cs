namespace RaftQueue.Client;

// The outcomes of an ordered batch are applied in the order of its jobs. A job sends its outcome only when those before it are
// final, or in the same request, in which the cluster defers it with any earlier one.
internal sealed partial class JobRunner
{
    /// <summary>
    /// Waits until the earlier jobs of the sequence have reported their outcomes. Returns the result of this job's outcome, or
    /// null if the caller must send it.
    /// </summary>
    private async Task<LeaseResult?> TakeTurnAsync(JobRun run, JobSequence.Position position, CancellationToken timeout)
    {
        position.OnConcluded(run);
        Task<bool> turn = position.Turn;
        if (await Task.WhenAny(turn, position.Postponed).ConfigureAwait(false) != turn)
        {
            // The worker's other queues may be the ones that make room for the follow-up jobs.
            FreeSlot(run, outcome: null);
            run.IsPostponed = true;
            slots?.OnPostponed(run.RunningJob.Job.Queue);
        }

        // If an earlier job runs again, this one must follow it again: an ack would leave A B A.
        if (await turn.ConfigureAwait(false) && position.Result is null && run.Outcome!.IsSuccess)
        {
            run.Outcome = JobSequence.Unhandled;
            position.EndTurn(hasSucceeded: false);
            await run.ReportFinalStateAsync(_abortTimeout.Token).ConfigureAwait(false);
        }

        // A released job regains its position whenever its release arrives, so the next job need not wait for the result.
        if (run.Outcome!.IsRelease || run.RunningJob.IsLeaseLost)
            position.EndTurn(hasSucceeded: false);
        else if (position.Result is null && await position.CollectOutcomesAsync().ConfigureAwait(false) is [_, _, ..] runs)
            await SendTogetherAsync(runs, timeout).ConfigureAwait(false);
        return position.Result;
    }

    /// <summary>Sends the first outcomes that fit into one request, and stores the results that are final.</summary>
    private async Task SendTogetherAsync(List<JobRun> runs, CancellationToken timeout)
    {
        JobSequence.Position first = runs[0].RunningJob.InSequence!;
        object[] items = [.. runs.Select(ItemOf)];
        items = items[..client.Leases.CountThatFit(items)];
        LeaseResult?[] results =
            runs[0].HasSlot && !first.Postponed.IsCompleted
                ? await CarryAsync(runs, items).ConfigureAwait(false)
                : new LeaseResult?[items.Length];
        int confirmed = results.TakeWhile(result => result?.Status == LeaseStatus.Ok).Count();
        if (confirmed < items.Length && results[confirmed] is null)
        {
            try
            {
                IReadOnlyList<LeaseResult> rest = await client
                    .Leases.SendTogetherAsync(items[confirmed..], timeout)
                    .ConfigureAwait(false);
                results = [.. results[..confirmed], .. rest];
            }
            catch (Exception exception)
                when (exception is RaftQueueException
                    || (exception is OperationCanceledException && timeout.IsCancellationRequested)
                )
            {
                // The first job that has no result repeats its outcome alone, and reports the error if it persists.
            }
        }

        foreach ((JobRun run, LeaseResult? result) in runs.Zip(results))
        {
            if (result?.Status is LeaseStatus.Ok or LeaseStatus.LeaseLost)
                run.RunningJob.InSequence!.Result = result;
            else
                first.OnSharedRequestFailed(items.Length);
        }
    }

    /// <summary>Frees the jobs' slots, and offers their outcomes to the lease request that refills them.</summary>
    private Task<LeaseResult?[]> CarryAsync(List<JobRun> runs, object[] items)
    {
        PendingOutcome[] outcomes = [.. runs.Zip(items, (run, item) => new PendingOutcome(run.RunningJob.Token, item))];
        slots!.InOneStep(() =>
        {
            foreach ((JobRun run, PendingOutcome outcome) in runs.Zip(outcomes))
                FreeSlot(run, outcome);
        });
        return Task.WhenAll(outcomes.Select(outcome => outcome.Task));
    }
}
