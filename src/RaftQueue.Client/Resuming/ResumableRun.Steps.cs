using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

internal sealed partial class ResumableRun
{
    private readonly Dictionary<RunScope, TaskCompletionSource> _runningSteps = [];

    /// <summary>A step of any scope that is in progress, or null. Requires the lock.</summary>
    public RunScope? RunningStep => _runningSteps.Keys.FirstOrDefault();

    public async Task<T> StepAsync<T>(string name, Func<Task<T>> body, JsonTypeInfo<T>? type)
    {
        (string key, string subject) = (Keys.Step(name), $"The result of step \"{name}\"");
        type ??= TypeInfoOf<T>(subject);
        RunScope step;
        lock (Lock)
        {
            Waits.RejectIfConcurrentStep(key);
            RunScope scope = Enter(key);
            if (Failures.Replay(scope, name) is { } failure)
            {
                Names.Skip(key);
                Names.Free(key);
                throw failure;
            }

            if (Document.Steps.TryGet(name, out JsonText stored))
            {
                Names.Skip(key);
                return Deserialize(stored, type, subject);
            }

            step = Begin(scope, name, key);
        }

        try
        {
            JsonText json = Serialize(await RunBodyAsync(step, name, body).ConfigureAwait(false), type, subject);
            T result = Deserialize(json, type, subject);
            lock (Lock)
            {
                ResumeDocument document = Document with { Steps = Document.Steps.With(name, json) };
                Change(WithinLimit(Finish(document, key, step.TakeKeys(after: 0)), subject));
            }

            await StoreAsync().ConfigureAwait(false);
            return result;
        }
        finally
        {
            lock (Lock)
            {
                step.Parent!.RunningSteps.Remove(step);
                _runningSteps[step].SetResult();
                _runningSteps.Remove(step);
            }
        }
    }

    private RunScope Begin(RunScope scope, string name, string key)
    {
        ThrowIfEnding();

        // The body of a failed step runs again like a resumed handler: with its names, its results and its caught failures.
        if (Failures.HasFailed(name))
        {
            HashSet<string> inner = Document.Expand(Document.KeysIn(key));
            Failures.Rewind(inner);
            foreach (string each in inner)
                Names.Free(each);
        }

        var step = new RunScope(this, scope, key) { BeganAt = Tick(), HasOverlapped = scope.RunningSteps.Count > 0 };
        scope.RunningSteps.ForEach(sibling => sibling.HasOverlapped = true);
        scope.RunningSteps.Add(step);
        _runningSteps.Add(step, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        return step;
    }

    private async Task<T> RunBodyAsync<T>(RunScope step, string name, Func<Task<T>> body)
    {
        if (_running.State?.IsConfirmed(Volatile.Read(ref _branchSequence)) == false)
        {
            await StoreAsync().ConfigureAwait(false);
            ThrowIfEnding();
        }

        Scope = step;
        T value;
        try
        {
            value = await body().ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            await WaitForInnerStepsAsync(step).ConfigureAwait(false);
            lock (Lock)
                OnBodyThrew(step, name, exception);
            throw;
        }

        lock (Lock)
        {
            // The step may have returned early because it saw the token, or caught the exception that ends the run.
            if (HandlerToken.IsCancellationRequested || step.IsInterrupted)
                ThrowIfEnding();
            RequireFinished(step, step.RunningSteps.FirstOrDefault());
        }

        return value;
    }

    /// <summary>Keeps the next call of a failed step from overlapping with the inner steps of this one.</summary>
    private async Task WaitForInnerStepsAsync(RunScope step)
    {
        while (true)
        {
            Task inner;
            lock (Lock)
            {
                if (step.RunningSteps.Count == 0)
                    return;
                inner = _runningSteps[step.RunningSteps[0]].Task;
            }

            await inner.ConfigureAwait(false);
        }
    }

    private void OnBodyThrew(RunScope step, string name, Exception exception)
    {
        Names.Free(step.Key!);
        ThrowIfAborted();
        if (HandlerToken.IsCancellationRequested)
            return;
        Failures.OnLeft(step, exception);
        Failures.DropPending(step);
        if (step.IsInterrupted || exception is JobInterruptedException)
            return;
        if (step.TakeKeys(after: 0) is [_, ..] keys)
            Change(WithinLimit(Names.Contain(Document, step.Key!, keys), $"The failure of {step}"));
        Failures.Add(step, name, exception);
    }

    /// <summary>Releases the job, so that a handler that catches the cancellation cannot succeed without the rest.</summary>
    private void ThrowIfAborted()
    {
        if (HandlerToken.IsCancellationRequested && _running.Stopping.IsCancellationRequested)
            ThrowIfEnding();
    }

    private async Task StoreAsync()
    {
        try
        {
            await _owner.StoreStateAsync().ConfigureAwait(false);
        }
        catch (Exception) when (_running.State?.Rejection is { } rejection)
        {
            throw OnStateRejected(rejection);
        }
        catch (OperationCanceledException)
        {
            ThrowIfAborted();
            throw;
        }
    }
}
