using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>One call of a step, which replays its stored outcome, or runs the body and stores the outcome.</summary>
internal sealed class StepCall<T>(ResumableRun run, string name, StepOptions options, JsonTypeInfo<T>? type)
{
    private const int MaxWaitSeconds = 60;

    private readonly RunScope _step = new(run, run.Scope, Keys.Step(name));
    private RunScope[] _predecessors = [];
    private long _waitsUntilMs;
    private bool _hadProgressed;
    private CancellationToken _heldUntil;
    private long _durationMs;
    private T? _result;
    private StoredFailure? _failure;

    private RunScope Caller => _step.Parent!;

    private string Subject => $"The result of {_step}";

    private JsonTypeInfo<T> ResultType => field ??= run.TypeInfoOf(type, Subject);

    public async Task<T> RunAsync(Func<CancellationToken, Task<T>> body)
    {
        bool isReplayed;
        int rank;
        lock (run.Lock)
        {
            run.Waits.RejectIfConcurrentStep(_step.Key!);
            run.Enter(_step.Key!);
            if (options.FindError() is { } error)
                throw run.Reject($"The options of {_step} are invalid. {error}");
            isReplayed = TryLoad(ResultType);
            if (!run.Document.Order.TryGet(name, out rank) && isReplayed)
                return Deliver();
            if (!isReplayed)
                Prepare();
            AddToPending(isReplayed);
        }

        try
        {
            if (!isReplayed)
                await ExecuteAsync(body).ConfigureAwait(false);
            await (isReplayed ? Caller.Gate.NextDelivery(rank, _heldUntil) : Caller.Gate.NextDelivery());

            // A hold that the end of the run has cut short must not send the handler into another branch.
            if (_heldUntil.CanBeCanceled)
                run.ThrowIfEnding();
            lock (run.Lock)
                return Deliver();
        }
        finally
        {
            lock (run.Lock)
                Caller.PendingSteps.Remove(_step);
            _step.Ended.TrySetResult();
        }
    }

    private bool TryLoad(JsonTypeInfo<T> resultType)
    {
        if (run.Document.Steps.TryGet(name, out JsonText stored))
            _result = run.Deserialize(stored, resultType, Subject);
        else if (!run.Document.Failures.TryGet(name, out _failure))
            return false;
        run.Names.Skip(_step.Key!);
        return true;
    }

    private T Deliver()
    {
        Caller.DeliveredAt = run.Tick();
        return _failure is null ? _result! : throw run.Failures.Deliver(_step, _failure);
    }

    private void Prepare()
    {
        run.Holds.BeforeNewStep(Caller);
        run.ThrowIfEnding();
        _hadProgressed = run.HasProgressed;
        _predecessors = Array.FindAll(Caller.RunningAtFailure, Caller.PendingSteps.Contains);
        _waitsUntilMs = Caller.FailedAtMs + (MaxWaitSeconds * 1000);
        ResumeDocument marked = run.Failures.MarkContinued(run.Document);
        ResumeDocument numbered = run.Failures.NumberCall(marked, _step.Key!);
        if (!ReferenceEquals(marked, run.Document))
            run.RecordBranch(numbered, $"The call of {_step}");
        else if (!ReferenceEquals(numbered, marked))
            run.Change(numbered);
    }

    private void AddToPending(bool isReplayed)
    {
        if (Caller.PendingSteps is [{ HasOverlapped: false } sibling])
        {
            sibling.HasOverlapped = true;
            Caller.OverlappingCalls.Add(sibling.BeganAt);

            // The sibling is being stored, and had no need for a rank until now.
            if (sibling == Caller.LastRecorded)
                run.RecordBranch(run.Document.WithRank(Keys.NameOf(sibling.Key!)), $"The call of {_step}");
        }

        (_step.BeganAt, _step.HasOverlapped) = (run.Tick(), isReplayed || Caller.PendingSteps.Count > 0);
        _step.IsReplayed = isReplayed;
        Caller.PendingSteps.Add(_step);
        if (_step.HasOverlapped)
            Caller.OverlappingCalls.Add(_step.BeganAt);
        _heldUntil = run.Holds.OnCall(_step);
        if (!isReplayed && _step.HasOverlapped)
            run.Holds.OnNewStep(Caller, Caller.Gate.IsCallDetached);
    }

    private async Task ExecuteAsync(Func<CancellationToken, Task<T>> body)
    {
        run.Scope = _step;
        if (Caller.Gate.HasReplays)
            await Caller.Gate.NextTurn();
        if (Caller.Key is null && !options.AddedLater)
            await run.Unreached.RequireNoneAsync(_step.Key!).ConfigureAwait(false);
        if (_predecessors is not [])
            await WaitForPredecessorsAsync().ConfigureAwait(false);
        await run.StoreBranchAsync().ConfigureAwait(false);
        ThrowIfInterrupted();
        Exception? error = await RunBodyAsync(body).ConfigureAwait(false);

        // An inner step may have failed after the body ended.
        if (_step.IsInterrupted)
            run.ThrowIfEnding();

        // The body may have ended synchronously, before the caller could call the step's siblings.
        await Caller.Gate.NextTurn(_heldUntil);
        RunScope? previous;
        lock (run.Lock)
        {
            if (error is null)
                RecordResult();
            else
                RecordError(error);
            (previous, Caller.LastRecorded) = (Caller.LastRecorded, _step);
        }

        if (_failure is not null)
            run.Log.ReportFinal(_step, _failure);
        await run.StoreAsync().ConfigureAwait(false);

        // The responses may arrive in another order than that of the ranks.
        if (previous is not null)
            await previous.Ended.Task.ConfigureAwait(false);
    }

    /// <summary>Keeps a refund from overtaking its charge. The wait is bounded, because the charge may await this step.</summary>
    private async Task WaitForPredecessorsAsync()
    {
        Task ended = Task.WhenAll(_predecessors.Select(each => each.Ended.Task));
        await ended
            .WaitAsync(TimeSpan.FromMilliseconds(Math.Max(0, _waitsUntilMs - Environment.TickCount64)), Caller.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // A predecessor that has failed the attempt runs again, so this step must wait in the next run.
        run.ThrowIfEnding();
        ThrowIfInterrupted();
        if (Array.Find(_predecessors, each => !each.Ended.Task.IsCompleted) is { } running)
            run.Log.Warn(
                "step_overlaps",
                $"starts {_step} beside {running}, which is still running {MaxWaitSeconds} s after a final error."
            );
    }

    /// <summary>Returns the step's error, or null if it has a result. Throws whatever is not the step's own error.</summary>
    private async Task<Exception?> RunBodyAsync(Func<CancellationToken, Task<T>> body)
    {
        using CancellationTokenSource? timeout = options.Timeout is null
            ? null
            : CancellationTokenSource.CreateLinkedTokenSource(Caller.Token);
        timeout?.CancelAfter(options.Timeout!.Value);
        _step.Token = timeout?.Token ?? Caller.Token;
        var ended = new TaskCompletionSource();
        Task watching = run.Log.WatchAsync(_step, options.Timeout, ended.Task);
        long startedAt = Stopwatch.GetTimestamp();
        Exception? error = null;
        try
        {
            _result = await body(_step.Token).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            error = exception;
        }

        _durationMs = (long)Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds;
        try
        {
            // The body may have returned early because it saw the token, or caught the exception that ends the run.
            ThrowIfInterrupted();
            if (timeout?.IsCancellationRequested == true)
                return new TimeoutException(
                    $"Step \"{name}\" timed out after {(long)options.Timeout!.Value.TotalMilliseconds} ms.",
                    error
                );
            if (error is OperationCanceledException)
                run.ThrowIfStopping();
            if (error is JobInterruptedException)
                throw error;
            return error;
        }
        finally
        {
            await _step.DrainAsync().ConfigureAwait(false);
            ended.SetResult();
            await watching.ConfigureAwait(false);
        }
    }

    private void ThrowIfInterrupted()
    {
        if (run.HandlerToken.IsCancellationRequested || _step.IsInterrupted)
            run.ThrowIfEnding();

        // The timeout of an enclosing step is that step's error.
        Caller.Token.ThrowIfCancellationRequested();
    }

    private void RecordResult()
    {
        if (_result is JobOutcome)
            throw run.RejectOutcomeInStep();
        JsonText json = run.Serialize(_result!, ResultType, Subject);
        _result = run.Deserialize(json, ResultType, Subject);
        ResumeDocument document = run.Document with { Steps = run.Document.Steps.With(name, json) };
        run.Change(Complete(run.Finish(document, _step.Key!, _step.TakeKeys(after: 0)), Subject));
        run.Log.Succeeded(name, _durationMs);
    }

    private void RecordError(Exception error)
    {
        (ResumeDocument document, string subject) = (run.Document, $"The error of {_step}");
        int attempts = document.Attempts.GetOrDefault(name) + 1;
        bool isFinal =
            PermanentFailureException.IsPermanent(error)
            || options.FinalErrors.Any(each => each.IsInstanceOfType(error))
            || attempts >= options.MaxAttempts
            || run.HasFailedPermanently
            || IsLastAttemptOfJob();
        run.Log.Failed(name, _durationMs, error, isFinal);
        if (!isFinal)
        {
            if (options.MaxAttempts is not null)
                run.Change(run.WithinLimit(document with { Attempts = document.Attempts.With(name, attempts) }, subject));
            throw run.FailAttempt(name, error);
        }

        // The failures of inner steps stay, because an operator's retry may run this body again.
        _failure = StoredFailure.Of(error) with { Continued = _step.IsContinued };
        document = run.Names.Contain(document, _step.Key!, _step.TakeKeys(after: 0));
        document = Complete(document with { Failures = document.Failures.With(name, _failure) }, subject);
        run.Failures.OnRecorded(name, error);
        run.Change(document);
    }

    /// <summary>Progress resets the job's failures. A sibling's final error does not count, so that all fail together.</summary>
    private bool IsLastAttemptOfJob()
    {
        bool hasInnerCalls = _step.UsedKeys.Count > 0;
        bool hasProgressed = hasInnerCalls ? run.HasProgressed : _hadProgressed || run.HasFinishedWork;
        return (hasProgressed ? 0 : run.Job.Failures) + 1 >= run.Job.MaxAttempts;
    }

    private ResumeDocument Complete(ResumeDocument document, string subject)
    {
        document = document with { Attempts = document.Attempts.Without(name) };
        return run.WithinLimit(_step.HasOverlapped ? document.WithRank(name) : document, subject);
    }
}
