namespace RaftQueue.Client;

internal sealed partial class JobRunner
{
    private static readonly TimeSpan MinPostponement = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Returns false if the result of a report is final. Otherwise <paramref name="prepared"/> completes when the job's outcome,
    /// which may have been replaced, should be reported again.
    /// </summary>
    private bool TryPrepareRetry(JobRun run, LeaseResult result, ref TimeSpan pause, CancellationToken timeout, out Task prepared)
    {
        prepared = Task.CompletedTask;
        if (run.HasReportedPatch && result.Status == LeaseStatus.Invalid)
        {
            // As for an extension, only the rejection of the whole state counts.
            (run.HasReportedPatch, run.MustReportWholeState) = (false, true);
            return true;
        }

        switch (OutcomeActions.For(run.Outcome!, result))
        {
            case OutcomeAction.Postpone when !timeout.IsCancellationRequested:
                prepared = PostponeAsync(run, result);
                return true;
            case OutcomeAction.Repeat when !timeout.IsCancellationRequested && MayRepeat(run, result):
                prepared = DelayAsync(pause, timeout);
                if (result.Code is "unauthorized" or "forbidden")
                    pause = Worker.NextBackoff(pause);
                return true;
            case OutcomeAction.Strip:
                return TryStrip(run, result);
            case OutcomeAction.AckWithFallback:
                var success = (JobOutcome.Success)run.Outcome!;
                run.Outcome = success with { Result = success.FallbackResult, FallbackResult = null };
                string message = $"The result of job {run.RunningJob.Job.Id} was discarded: {result.Detail}";
                run.RunningJob.Log(message, "warning");
                options.OnError?.Invoke(new RaftQueueException(result.Code ?? "invalid_request", message));
                return true;
            case OutcomeAction.FailAttempt:
                prepared = FailAsync(run, JobOutcome.Failed(DescribeRejection(run.Outcome!, result)));
                return true;
            case OutcomeAction.FailPermanently:
                prepared = FailAsync(run, JobOutcome.Dead(DescribeRejection(run.Outcome!, result)));
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// A node may reject a token temporarily during a rotation, which must not discard completed work. A worker that stops when
    /// its token is rejected waits only until the lease expires.
    /// </summary>
    private bool MayRepeat(JobRun run, LeaseResult result) =>
        result.Code == "unauthorized" && options.OnLeaseRequest is null ? !run.IsExpired : !run.IsAbandoned;

    /// <summary>Removes the likely cause from a rejected nack or release. Returns false if there is nothing to remove.</summary>
    private bool TryStrip(JobRun run, LeaseResult result)
    {
        UnsentState? state = run.RunningJob.State is { IsPending: true } pending && !result.IsForbidden ? pending : null;
        bool isStateRejected = state is not null && OutcomeActions.FieldOf(result) == "resumeState";
        if (!isStateRejected && run.Outcome is JobOutcome.Failure { FollowUps: not null } failure)
        {
            run.Outcome = failure.WithoutFollowUps($"{result.Code}: {result.Detail}");
            return true;
        }

        if (state is null)
            return false;
        state.Reject(new RaftQueueException(result.Code ?? "invalid_request", result.Detail ?? ""));
        options.OnError?.Invoke(state.Rejection!);
        return true;
    }

    private static string DescribeRejection(JobOutcome outcome, LeaseResult result)
    {
        string subject = (outcome, OutcomeActions.FieldOf(result)) switch
        {
            (JobOutcome.Return { Wait: { } wait }, _) => $"The wait \"{wait.Name}\"",
            (JobOutcome.Return, _) => "The sleep",
            (JobOutcome.Success { Result: not null, FollowUps: not null }, null) when !result.IsForbidden =>
                "The result or a follow-up job",
            ({ FollowUps: not null }, "then" or null) => "A follow-up job",
            (JobOutcome.Repeat, _) => "The reschedule",
            _ => "The result",
        };
        return $"{subject} was rejected: {result.Code}: {result.Detail}";
    }

    private async Task FailAsync(JobRun run, JobOutcome failure) =>
        run.Outcome = await client.WithFollowUpsAsync(run.RunningJob, failure).ConfigureAwait(false);

    /// <summary>
    /// Waits before a postponed outcome is reported again, while the keeper extends the lease. The outcome is replaced if the job
    /// is cancelled or the worker is aborted, because the wait has no other end.
    /// </summary>
    private async Task PostponeAsync(JobRun run, LeaseResult result)
    {
        JobInfo waiting = run.RunningJob.Job;
        bool isFirst = !run.IsPostponed && slots?.OnPostponed(waiting.Queue) != false;
        run.IsPostponed = true;
        run.RunningJob.InSequence?.OnPostponed();
        if (isFirst)
        {
            string message =
                $"Job {waiting.Id} in queue {waiting.Queue} has run, but cannot finish until there is room for its follow-up "
                + $"jobs. The worker keeps its lease and retries. {result.Detail}";
            options.OnError?.Invoke(
                new RaftQueueException(result.Code ?? "not_applied", message) { RetryAfter = result.RetryAfter }
            );
        }

        await DelayAsync(result.RetryAfter > MinPostponement ? result.RetryAfter.Value : MinPostponement, abortToken)
            .ConfigureAwait(false);
        if (run.RunningJob.IsCancelRequested)
        {
            run.Outcome = JobOutcome.Failed("cancelled");
        }
        else if (abortToken.IsCancellationRequested)
        {
            run.Outcome = JobOutcome.Release(reason: "The worker shut down while the job's follow-up jobs waited for a quota.");
            await run.ReportFinalStateAsync(_abortTimeout.Token).ConfigureAwait(false);
        }
    }

    private static async Task DelayAsync(TimeSpan length, CancellationToken timeout) =>
        await Task.Delay(length, timeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
