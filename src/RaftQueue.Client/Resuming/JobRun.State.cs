using System.Diagnostics;

namespace RaftQueue.Client;

internal sealed partial class JobRun
{
    private readonly long _receivedAt = Stopwatch.GetTimestamp();

    // Only one request at a time carries log lines, so that the cluster receives them once and in order.
    private bool _isStepSendingLogs;

    /// <summary>Whether the cluster has a test's clock, which does not advance with real time.</summary>
    public bool HasTestClock { get; set; }

    /// <summary>The cluster's time in Unix milliseconds, which does not depend on this machine's clock.</summary>
    public long ClusterTimeMs =>
        (RunningJob.Job.Lease!.ExpiresAt - (RunningJob.Job.Lease.Remaining ?? _duration)).ToUnixTimeMilliseconds()
        + (HasTestClock ? 0 : (long)Stopwatch.GetElapsedTime(_receivedAt).TotalMilliseconds);

    /// <summary>
    /// Stores the run's resume state with an extension of its own. Like the keeper's extensions, it is repeated for as long as
    /// the lease is kept, because an outage must not fail an attempt.
    /// </summary>
    /// <exception cref="OperationCanceledException">The handler was cancelled, or the lease is lost.</exception>
    /// <exception cref="RaftQueueException">The cluster rejected the state.</exception>
    public async Task StoreStateAsync()
    {
        CancellationToken cancellationToken = HandlerToken;
        UnsentState state = RunningJob.GetOrCreateState();
        while (WithState(new Extend(RunningJob.Token, _duration)) is { ResumeSequence: not null } extend)
        {
            if (_isHandled)
                throw new InvalidOperationException("The handler has returned without awaiting a step.");
            try
            {
                LeaseResult result = await ExtendWithLogsAsync(extend, cancellationToken).ConfigureAwait(false);
                if (OnStateSent(extend, result))
                    return;
            }
            catch (RaftQueueException exception)
            {
                RejectStateIfCause(extend, exception);
                _options.OnError?.Invoke(exception);
            }

            if (state.Rejection is null)
                await Task.Delay(Worker.ErrorDelay, cancellationToken).ConfigureAwait(false);
        }

        if (state.Rejection is { } rejection)
            throw rejection;
    }

    /// <summary>Sends a step's log line with its outcome, so that a crash rarely loses the line.</summary>
    private async Task<LeaseResult> ExtendWithLogsAsync(Extend extend, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_extending.IsCompleted && !_isStepSendingLogs && RunningJob.Logs?.NextBatch() is { } lines)
                (extend, _isStepSendingLogs) = (extend with { Logs = lines }, true);
        }

        try
        {
            LeaseResult result = await _client.ExtendAsync(extend, cancellationToken).ConfigureAwait(false);
            lock (_lock)
                ConfirmLogs(extend, result);
            return result;
        }
        finally
        {
            lock (_lock)
                _isStepSendingLogs &= extend.Logs is null;
        }
    }

    private void ConfirmLogs(Extend extend, LeaseResult result)
    {
        if (!_isHandled && extend.Logs is not null && result.Status == LeaseStatus.Ok)
            RunningJob.Logs!.Confirm();
    }

    /// <summary>Returns whether the handler may continue.</summary>
    private bool OnStateSent(Extend extend, LeaseResult result)
    {
        if (result is { Status: LeaseStatus.LeaseLost, MayFinish: false })
        {
            ContinueIf(isKept: false);
            throw new OperationCanceledException("The job's lease is lost.");
        }

        RecordStateResult(extend, result);
        lock (_lock)
            CancelIfRequested(result);

        // A job that may only finish cannot store a state, but no other worker runs it either.
        return result.Status == LeaseStatus.Ok || result.MayFinish;
    }

    private Extend WithState(Extend extend) =>
        RunningJob.State?.Next() is var (state, sequence, progressed)
            ? extend with
            {
                ResumeState = state,
                ResumeSequence = sequence,
                Progressed = progressed,
            }
            : extend;

    private void RecordStateResult(Extend extend, LeaseResult result)
    {
        if (extend.ResumeSequence is not { } sequence)
            return;
        if (result.Status == LeaseStatus.Ok)
            RunningJob.State!.Confirm(sequence);

        // If the extension also had progress, that may be the cause, and the next extension has none.
        if (result.Status == LeaseStatus.Invalid && extend.Progress is null)
            RunningJob.State!.Reject(new RaftQueueException(result.Code ?? "invalid_request", result.Detail ?? ""));
    }

    private void RejectStateIfCause(Extend extend, RaftQueueException error)
    {
        if (extend.ResumeSequence is not null && error is { ShouldSplitIdempotentItems: true, IsAccessDenied: false })
            RunningJob.State!.Reject(error);
    }
}
