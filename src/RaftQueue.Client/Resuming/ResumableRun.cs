using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>The steps, cursors and waits of one run of a job. It exists only if the handler uses one. Thread-safe.</summary>
internal sealed partial class ResumableRun
{
    /// <summary>The enclosing steps, outermost first. A step may start another job's handler, as it does in tests.</summary>
    private static readonly AsyncLocal<(ResumableRun? Run, string[] Names)> CurrentSteps = new();

    private readonly Lock _lock = new();
    private readonly HashSet<(string Kind, string Name)> _usedNames = [];
    private readonly HashSet<Task> _runningSteps = [];
    private readonly HashSet<string> _interruptedSteps = [];
    private readonly RunningJob _run;
    private readonly JobRun _job;
    private readonly CancellationToken _handlerToken;
    private ResumeDocument? _leased;
    private ResumeDocument? _document;
    private volatile JobOutcome? _outcome;

    public ResumableRun(RunningJob run, JobRun job) => (_run, _job, _handlerToken) = (run, job, job.HandlerToken);

    /// <summary>
    /// The outcome that a step, cursor or wait has decided, or null. It replaces the handler's own, so that catching the
    /// exception cannot make an unfinished job succeed.
    /// </summary>
    public JobOutcome? Outcome => _outcome;

    private ResumeDocument Document
    {
        get
        {
            lock (_lock)
                return _document ??= _leased = Load();
        }
    }

    private string[] EnclosingSteps => CurrentSteps.Value is var (run, names) && run == this ? names : [];

    public async Task<T> StepAsync<T>(string name, Func<Task<T>> body, JsonTypeInfo<T>? type)
    {
        Claim("step", name);
        string subject = $"The result of step \"{name}\"";
        type ??= TypeInfoOf<T>(subject);
        if (ResumeDocument.Find(Document.Steps, name) is { } stored)
            return Deserialize(stored, type, subject);
        var running = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            lock (_lock)
            {
                ThrowIfEnding();
                _runningSteps.Add(running.Task);
            }

            T value = await RunBodyAsync(name, body).ConfigureAwait(false);
            lock (_lock)
            {
                // The step may have returned early because it saw the token, or caught the exception that ends the run.
                if (_handlerToken.IsCancellationRequested || _interruptedSteps.Contains(name))
                    ThrowIfEnding();
            }

            JsonText json = Serialize(value, type, subject);
            T result = Deserialize(json, type, subject);
            lock (_lock)
                Change(WithinLimit(Document with { Steps = Document.Steps.Add((name, json)) }, subject));
            await _job.StoreStateAsync().ConfigureAwait(false);
            return result;
        }
        catch (RaftQueueException exception) when (exception == _run.State?.Rejection && IsPermanent(exception))
        {
            throw Fail(exception.Message, exception);
        }
        finally
        {
            lock (_lock)
                _runningSteps.Remove(running.Task);
            running.SetResult();
        }
    }

    public JobCursor<T> Cursor<T>(string name, T initial, JsonTypeInfo<T>? type)
    {
        Claim("cursor", name);
        type ??= TypeInfoOf<T>(CursorSubject(name));
        JsonText? stored = ResumeDocument.Find(Document.Cursors, name);
        return new JobCursor<T>(this, name, stored is { } json ? Deserialize(json, type, CursorSubject(name)) : initial, type);
    }

    public void SetCursor<T>(string name, T value, JsonTypeInfo<T> type)
    {
        JsonText json = Serialize(value, type, CursorSubject(name));
        lock (_lock)
        {
            // Measuring the document would make a tight loop slow, and is only necessary if it grows.
            bool grows =
                ResumeDocument.Find(Document.Cursors, name) is not { } previous
                || Encoding.UTF8.GetByteCount(json.Text) > Encoding.UTF8.GetByteCount(previous.Text);
            ResumeDocument changed = Document.WithCursor(name, json);
            Change(grows ? WithinLimit(changed, CursorSubject(name)) : changed);
        }
    }

    /// <summary>Unwinds the handler if it must not begin further work.</summary>
    public void ThrowIfEnding()
    {
        if (_run.Stopping.IsCancellationRequested)
            Decide(JobOutcome.Release(reason: "The worker shut down."));
        ThrowIfDecided();
    }

    /// <summary>Fails the job if the caller is in a step, because a later run would skip the step and lose the job.</summary>
    public void RejectFollowUpInStep()
    {
        if (EnclosingSteps is [.., var name])
            throw Fail($"Step \"{name}\" adds a follow-up job, which would be lost when the job resumes. Add it after the step.");
    }

    /// <summary>Allows all names to be used again, because middleware calls the handler another time.</summary>
    public void ForgetNames()
    {
        lock (_lock)
            _usedNames.Clear();
    }

    /// <summary>
    /// Returns the outcome for a handler that has ended. A release or a failure first waits for the steps in progress, which
    /// would otherwise overlap with their own repetition.
    /// </summary>
    public async Task<JobOutcome> FinishAsync(JobOutcome handlerOutcome)
    {
        if (handlerOutcome is JobOutcome.Failure)
            Decide(handlerOutcome);
        Task[] steps;
        lock (_lock)
            steps = _outcome is null ? [] : [.. _runningSteps];
        await Task.WhenAll(steps).ConfigureAwait(false);
        return _outcome ?? handlerOutcome;
    }

    /// <summary>Whether the cluster rejected the state for its content, which a retry would only produce again.</summary>
    private static bool IsPermanent(RaftQueueException rejection) => rejection.Code is "invalid_request" or "payload_too_large";

    private static string CursorSubject(string name) => $"The value of cursor \"{name}\"";

    private async Task<T> RunBodyAsync<T>(string name, Func<Task<T>> body)
    {
        CurrentSteps.Value = (this, [.. EnclosingSteps, name]);
        try
        {
            return await body().ConfigureAwait(false);
        }
        catch
        {
            // The handler may retry a step that failed.
            lock (_lock)
                _usedNames.Remove(("step", name));
            throw;
        }
    }

    private ResumeDocument Load() =>
        ResumeDocument.Parse(_run.Job.ResumeState) is { } stored
        && stored.Waits.TrueForAll(wait => (long)wait.First + wait.Count <= _run.Job.Dependencies.Count)
            ? stored
            : throw Fail(
                "The job's resume state was not written by steps, cursors or waits. Clear it to run the job from the beginning."
            );

    private void Claim(string kind, string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        lock (_lock)
        {
            if (_usedNames.Add((kind, name)))
                return;

            // A handler that has caught the interruption may try the same call again.
            ThrowIfDecided();
            throw Fail($"The {kind} name \"{name}\" is used twice in one run. In a loop, add the item's id to the name.");
        }
    }

    private void Change(ResumeDocument document)
    {
        _document = document;
        _run.GetOrCreateState().Set(document.ToJson, document.HasProgressedSince(_leased!));
    }

    private ResumeDocument WithinLimit(ResumeDocument document, string subject) =>
        document.CountBytes() is > ResumeDocument.MaxBytes and int bytes
            ? throw Fail(
                $"{subject} would increase the job's resume state to {bytes} bytes, but the limit is {ResumeDocument.MaxBytes}. "
                    + "Store large data elsewhere and keep a reference to it, and use a cursor instead of a step for each item."
            )
            : document;

    private JsonTypeInfo<T> TypeInfoOf<T>(string subject)
    {
        try
        {
            return (JsonTypeInfo<T>)_job.Client.GetPayloadInfo(typeof(T));
        }
        catch (Exception exception) when (exception is NotSupportedException or InvalidOperationException)
        {
            throw Fail($"{subject} cannot be serialized. {exception.Message}", exception);
        }
    }

    private JsonText Serialize<T>(T value, JsonTypeInfo<T> type, string subject)
    {
        try
        {
            return JsonText.From(value, type);
        }
        catch (Exception exception)
        {
            throw Fail($"{subject} cannot be serialized. Use plain data, such as an id. {exception.Message}", exception);
        }
    }

    private T Deserialize<T>(JsonText json, JsonTypeInfo<T> type, string subject)
    {
        try
        {
            return json.To(type)!;
        }
        catch (Exception exception) when (exception is JsonException or NotSupportedException or InvalidOperationException)
        {
            throw Fail(
                $"{subject} cannot be read as {typeof(T)}. If its type has changed, rename it. {exception.Message}",
                exception
            );
        }
    }

    private void Decide(JobOutcome outcome)
    {
        lock (_lock)
            _outcome ??= outcome;
    }

    private void ThrowIfDecided()
    {
        if (_outcome is JobOutcome.Return release)
            throw Interrupt(new JobInterruptedException($"The job will resume later. {release.Reason}"));
        if (_outcome is JobOutcome.Failure failure)
            throw Interrupt(new InvalidOperationException(failure.Error));
        if (_run.State?.Rejection is { } rejection)
            throw IsPermanent(rejection) ? Fail(rejection.Message, rejection) : rejection;
        _handlerToken.ThrowIfCancellationRequested();
    }

    private T Interrupt<T>(T exception)
        where T : Exception
    {
        lock (_lock)
            _interruptedSteps.UnionWith(EnclosingSteps);
        return exception;
    }

    /// <summary>Fails the job permanently, because every retry would repeat the work and then fail in the same way.</summary>
    private InvalidOperationException Fail(string error, Exception? cause = null)
    {
        var exception = new InvalidOperationException(error, cause);
        lock (_lock)
        {
            if (_outcome is not JobOutcome.Failure)
                _outcome = new JobOutcome.Failure(error, Delay: null, Final: true) { Exception = exception };
        }

        return Interrupt(exception);
    }
}
