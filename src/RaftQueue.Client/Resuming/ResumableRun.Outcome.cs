namespace RaftQueue.Client;

internal sealed partial class ResumableRun
{
    private Exception? _handlerException;

    /// <summary>Fails the job permanently, because every retry would repeat the work and then fail in the same way.</summary>
    public Exception Reject(string error, Exception? cause = null)
    {
        var exception = new InvalidOperationException(error, cause);
        lock (Lock)
        {
            if (_outcome is not JobOutcome.Failure)
                _outcome = new JobOutcome.Failure(error, Delay: null, Final: true) { Exception = exception };
            return Interrupt(exception);
        }
    }

    /// <summary>Decides the outcome, unless there already is one, and returns the exception that unwinds the handler.</summary>
    public Exception End(JobOutcome outcome)
    {
        lock (Lock)
        {
            _outcome ??= outcome;
            return Interrupt(
                _outcome is JobOutcome.Return release
                    ? new JobInterruptedException($"The job will resume later. {release.Reason}")
                    : new InvalidOperationException(_outcome.ErrorMessage)
            );
        }
    }

    /// <summary>Unwinds the handler if it must not begin further work.</summary>
    public void ThrowIfEnding()
    {
        if (_running.Stopping.IsCancellationRequested)
            throw End(JobOutcome.Release(reason: "The worker shut down."));
        ThrowIfDecided();
    }

    public void ThrowIfDecided()
    {
        if (_outcome is { } outcome)
            throw End(outcome);
        if (_hasReturned)
            throw new InvalidOperationException("The handler has already returned. Await every task that uses the job.");
        if (_running.State?.Rejection is { } rejection)
            throw OnStateRejected(rejection);
        HandlerToken.ThrowIfCancellationRequested();
    }

    /// <summary>Records that an exception has left the handler, before middleware can catch or replace it.</summary>
    public void OnHandlerThrew(Exception exception)
    {
        lock (Lock)
        {
            _handlerException = exception;
            Failures.OnLeft(_handlerScope, exception);
        }
    }

    /// <summary>Fails the attempt, because a later run could not repeat the branch of a handler that catches the error.</summary>
    public void OnListingThrew(Exception exception)
    {
        ThrowIfAborted();
        string error = _running.IsCancelRequested ? "cancelled" : exception.ToString();
        _ = End(new JobOutcome.Failure(error, Delay: null, exception is PermanentFailureException) { Exception = exception });
    }

    /// <summary>
    /// Returns the outcome for a handler that has ended. A release or a failure first waits for the steps in progress, which
    /// would otherwise overlap with their own repetition.
    /// </summary>
    public async Task<JobOutcome> FinishAsync(JobOutcome handlerOutcome)
    {
        Task[] steps;
        lock (Lock)
        {
            if (_outcome is null && handlerOutcome.IsSuccess)
                return Succeed(handlerOutcome);

            // Middleware may choose the kind of failure for an exception that the handler did not catch.
            if (_outcome is JobOutcome.Failure { Final: false } own && own.Exception == _handlerException)
                _outcome = handlerOutcome as JobOutcome.Failure ?? own;
            if (handlerOutcome is JobOutcome.Failure { Exception: { } exception })
                OnHandlerThrew(exception);
            _outcome ??=
                handlerOutcome is JobOutcome.Failure { Final: false } failure && !_running.IsCancelRequested
                    ? failure with
                    {
                        Error = Failures.Explain(failure.Error),
                    }
                    : handlerOutcome;
            steps = [.. _runningSteps.Values.Select(step => step.Task)];
        }

        await Task.WhenAll(steps).ConfigureAwait(false);
        return _outcome;
    }

    private JobOutcome Succeed(JobOutcome success)
    {
        _hasReturned = true;
        try
        {
            RequireFinished(_handlerScope, RunningStep);
            Failures.RequireSameBranch();
            Waits.RequireAllFinished();
            return success;
        }
        catch (InvalidOperationException) when (_outcome is { } rejection)
        {
            return rejection;
        }
    }

    private void RequireFinished(RunScope scope, RunScope? runningStep)
    {
        if (runningStep is not null)
        {
            throw Reject(
                $"The end of {scope} is reached while {runningStep} is running. Await every step, as with Task.WhenAll. Put a "
                    + "race or a timeout inside one step."
            );
        }
    }

    private Exception OnStateRejected(RaftQueueException rejection) =>
        OutcomeActions.IsPermanent(rejection)
            ? Reject(rejection.Message, rejection)
            : End(new JobOutcome.Failure(rejection.Message, Delay: null, Final: false) { Exception = rejection });

    private Exception Interrupt(Exception exception)
    {
        for (RunScope? scope = Scope; scope is not null; scope = scope.Parent)
            scope.IsInterrupted = true;
        return exception;
    }
}
