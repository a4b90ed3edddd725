namespace RaftQueue.Client;

/// <summary>Keeps the final errors that the handler has acted on, and explains them. Guarded by the run's lock.</summary>
internal sealed class StepFailures(ResumableRun run)
{
    private readonly List<string> _delivered = [];
    private readonly Dictionary<string, (RunScope Receiver, int Number)> _receipts = [];
    private readonly Dictionary<string, Exception> _originals = [];

    // The steps that were pending when a sibling's error was delivered. Its compensation may undo them too.
    private readonly HashSet<RunScope> _overtaken = [];

    /// <summary>Whether this run has recorded a final error, which counts as progress.</summary>
    public bool HasRecorded => _originals.Count > 0;

    /// <summary>Returns the outcome for an error that is not final.</summary>
    public static JobOutcome Retry(string name, Exception exception)
    {
        string note =
            $"Step \"{name}\" failed and will be retried. Steps in catch and finally blocks run only once its error is final: "
            + "throw PermanentFailureException, or set MaxAttempts or FinalErrors in its StepOptions.";
        return new JobOutcome.Failure(WithNote(exception.ToString(), note), Delay: null, Final: false) { Exception = exception };
    }

    public void OnRecorded(string name, Exception exception) =>
        _originals[name] = StepException.FindIn(exception) is { } inner
            ? _originals.GetValueOrDefault(inner.StepName, exception)
            : exception;

    public StepException Deliver(RunScope step, StoredFailure failure)
    {
        foreach (RunScope sibling in step.Parent!.PendingSteps.Where(each => each != step))
        {
            sibling.IsContinued |= failure.Continued;
            _overtaken.Add(sibling);
        }

        step.Parent.FailedAtMs = Environment.TickCount64;
        step.Parent.RunningAtFailure = [.. step.Parent.PendingSteps.Where(each => each != step && !each.IsReplayed)];
        string name = Keys.NameOf(step.Key!);
        _delivered.Add(name);
        _receipts[name] = (step.Parent, run.Document.After.GetOrDefault(step.Key!));
        return new StepException(name, failure);
    }

    /// <summary>Marks the delivered errors as acted on. Returns the same instance if they already are.</summary>
    public ResumeDocument MarkContinued(ResumeDocument document)
    {
        RunScope[] passed = [.. _overtaken.Where(step => step.Parent == run.Scope)];
        _overtaken.ExceptWith(passed);
        foreach (RunScope step in passed)
            step.IsContinued = true;
        foreach (string name in _delivered.Concat(passed.Select(step => Keys.NameOf(step.Key!))))
        {
            if (document.Failures.GetOrDefault(name) is { Continued: false } failure)
                document = document with { Failures = document.Failures.With(name, failure with { Continued = true }) };
        }

        return document;
    }

    /// <summary>Numbers a call above the failed steps whose errors its caller has received, for a retry from one.</summary>
    public ResumeDocument NumberCall(ResumeDocument document, string key)
    {
        int number = 0;
        foreach ((string name, _) in document.Failures.Entries)
        {
            if (_receipts.TryGetValue(name, out (RunScope Receiver, int Number) receipt) && IsWithin(run.Scope, receipt.Receiver))
                number = Math.Max(number, receipt.Number + 1);
        }

        return number > 0 && number > document.After.GetOrDefault(key)
            ? run.WithinLimit(document with { After = document.After.With(key, number) }, $"The {Keys.Describe(key)}")
            : document;

        static bool IsWithin(RunScope? scope, RunScope outer) =>
            scope != null && (scope == outer || IsWithin(scope.Parent, outer));
    }

    /// <summary>Adds to the handler's own failure what a retry will do about the steps that have failed.</summary>
    public JobOutcome.Failure Explain(JobOutcome.Failure failure)
    {
        if (_delivered.Count == 0)
            return failure;
        Section<StoredFailure> stored = run.Document.Failures;
        if (StepException.FindIn(failure.Exception) is { } left)
        {
            string headline = $"Step \"{left.StepName}\" failed permanently: {left.ErrorType}: {left.Message}";
            Exception? original = _originals.GetValueOrDefault(left.StepName);
            IEnumerable<string> inner = _originals.Keys.Where(each => _originals[each] == original);
            string retry = inner.Append(left.StepName).All(each => stored.GetOrDefault(each) is { Continued: false })
                ? "Retrying the job runs the step again."
                : "The handler has acted on this error, so a retry gets it again. If it has compensated, enqueue a new job. "
                    + "Otherwise, use 'raftqueue job retry ID --from-step NAME'.";
            string note = $"The handler receives StepException, not the original class. {retry}";
            if (original is not null)
                note += $"\n{original}";
            return failure with
            {
                Error =
                    failure.Exception == left
                        ? $"{headline}\n{note}\n{failure.Error}"
                        : WithNote(failure.Error, $"{headline}\n{note}"),
            };
        }

        if (failure.Final || _delivered.FindLast(each => stored.TryGet(each, out _)) is not { } name)
            return failure;
        string advice =
            $"Step \"{name}\" has failed permanently, so every retry receives the same StepException. To end the job, rethrow "
            + "it or pass it as the inner exception.";
        return failure with { Error = WithNote(failure.Error, advice) };
    }

    /// <summary>Inserts a note after the first line, because the cluster truncates long errors.</summary>
    private static string WithNote(string error, string note)
    {
        string headline = ResumeDocument.Truncate(error.Split('\n', 2)[0], StoredFailure.MaxMessageLength);
        return $"{headline}\n{note}\n{error[headline.Length..].TrimStart('\n')}".TrimEnd();
    }
}
