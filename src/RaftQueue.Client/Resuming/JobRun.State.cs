using System.Diagnostics;

namespace RaftQueue.Client;

internal sealed partial class JobRun
{
    private readonly long _receivedAt = Stopwatch.GetTimestamp();

    // Only one request at a time carries log lines, so that the cluster receives them once and in order.
    private bool _isStepSendingLogs;
    private Task<bool>? _writing;
    private Task? _storingCursors;

    /// <summary>Whether the cluster has a test's clock, which does not advance with real time.</summary>
    public bool HasTestClock { get; set; }

    /// <summary>Whether the last report of the outcome had a patch instead of the whole state.</summary>
    public bool HasReportedPatch { get; set; }

    /// <summary>Whether the cluster has rejected such a report.</summary>
    public bool MustReportWholeState { get; set; }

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
        UnsentState state = RunningJob.GetOrCreateState();
        for (long sequence = state.Sequence; !state.IsConfirmed(sequence) && state.Rejection is null; )
        {
            if (_isHandled)
                throw new InvalidOperationException("The handler has returned without awaiting a step.");

            // A job that may only finish cannot store a state, but no other worker runs it either.
            if (await JoinWriteAsync(withLogs: true).ConfigureAwait(false))
                return;
        }

        if (state.Rejection is { } rejection)
            throw rejection;
    }

    /// <summary>Returns the job's messages with a name, from an index on.</summary>
    public async Task<IReadOnlyList<ListedMessage>> ReadMessagesAsync(string name, int from)
    {
        string path = $"{ApiRequest.JobPath(RunningJob.Job.Id)}/messages?name={Uri.EscapeDataString(name)}&from={from}";
        MessageList list = await _client
            .Api.SendAsync(new ApiRequest(HttpMethod.Get, path), ClientJson.Default.MessageList, HandlerToken)
            .ConfigureAwait(false);
        return list.Messages.Any(message => message.PayloadHidden)
            ? throw new RaftQueueException("forbidden", "The job's lease has ended.")
            : list.Messages;
    }

    /// <summary>Stores the changes that no step waits for. The keeper starts this on the pool, and never waits for it.</summary>
    private async Task StoreCursorsAsync()
    {
        try
        {
            await JoinWriteAsync(withLogs: false).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            Fail(exception);
        }
    }

    /// <summary>Concurrent steps share one write at a time. Returns whether the job may only finish.</summary>
    private Task<bool> JoinWriteAsync(bool withLogs)
    {
        lock (_lock)
            return _writing is { IsCompleted: false }
                ? _writing
                : _writing = Task.Run(() => WriteAsync(withLogs, mayPatch: true));
    }

    /// <summary>A patch that the cluster does not apply is followed by the whole state. Only that can be rejected.</summary>
    private async Task<bool> WriteAsync(bool withLogs, bool mayPatch)
    {
        UnsentState state = RunningJob.State!;
        if (_isHandled || state.Next(mayPatch) is not { } write)
            return false;
        (long sequence, bool isPatch) = (write.Sequence, write.Patch is not null);
        var extend = new Extend(RunningJob.Token, _duration)
        {
            ResumeState = write.State,
            ResumePatch = write.Patch,
            ResumeBase = write.Base,
            ResumeSequence = sequence,
            Progressed = write.Progressed,
        };
        try
        {
            LeaseResult result = await (
                withLogs ? ExtendWithLogsAsync(extend, HandlerToken) : _client.Leases.ExtendAsync(extend, HandlerToken)
            ).ConfigureAwait(false);
            if (isPatch && result.Status is LeaseStatus.Ok or LeaseStatus.Invalid && (result.ResumeSequence ?? 0) < sequence)
                return await WriteAsync(withLogs, mayPatch: false).ConfigureAwait(false);
            OnStateSent(state, sequence, write.Document, result);
            if (result.Status == LeaseStatus.Ok || result.MayFinish)
                return result.MayFinish;
        }
        catch (RaftQueueException exception) when (isPatch && exception.ShouldSplitIdempotentItems)
        {
            return await WriteAsync(withLogs, mayPatch: false).ConfigureAwait(false);
        }
        catch (RaftQueueException exception)
        {
            if (exception is { ShouldSplitIdempotentItems: true, IsAccessDenied: false })
                state.Reject(exception);
            _options.OnError?.Invoke(exception);
        }

        if (state.Rejection is null)
            await Task.Delay(Worker.ErrorDelay, HandlerToken).ConfigureAwait(false);
        return false;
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
            LeaseResult result = await _client.Leases.ExtendAsync(extend, cancellationToken).ConfigureAwait(false);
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

    private void OnStateSent(UnsentState state, long sequence, ResumeDocument? document, LeaseResult result)
    {
        if (result is { Status: LeaseStatus.LeaseLost, MayFinish: false })
        {
            ContinueIf(isKept: false);
            throw new OperationCanceledException("The job's lease is lost.");
        }

        lock (_lock)
            CancelIfRequested(result);
        if (result.Status == LeaseStatus.Ok)
            state.Confirm(sequence, document);
        if (result.Status != LeaseStatus.Invalid)
            return;
        state.Reject(new RaftQueueException(result.Code ?? "invalid_request", result.Detail ?? ""));
        _options.OnError?.Invoke(state.Rejection!);
    }
}
