namespace RaftQueue.Client;

/// <summary>
/// Makes a handler keep the branch that it took after a step failed. A failure is stored when the handler continues past it, and
/// removed when it leaves its scope, so that a retry runs the step again. Guarded by the run's lock.
/// </summary>
internal sealed class CaughtFailures(ResumableRun run)
{
    // The failures that the steps have thrown in this run, in order.
    private readonly List<Thrown> _thrown = [];

    // The stored steps that may belong to the catch block of a failure that has since been retried.
    private readonly HashSet<string> _optional = [];
    private bool _hasPending;

    // The latest replayed failure that has lost something, and may therefore have led the handler into another branch.
    private Thrown? _inexact;

    public bool HasFailed(string name) => _thrown.Exists(each => each.Name == name);

    public void Add(RunScope step, string name, Exception exception)
    {
        _thrown.Add(new Thrown(name, step.Parent!, exception) { IsPending = true, HasOverlapped = step.HasOverlapped });
        _hasPending = true;
    }

    /// <summary>Returns the exception that this call of a step threw in an earlier run, or null.</summary>
    public Exception? Replay(RunScope scope, string name)
    {
        StoredFailure[]? failures = run.Document.Failures.GetOrDefault(name);
        if (failures?.ElementAtOrDefault(_thrown.Count(each => each.Name == name)) is not { } failure)
            return null;
        LoadOptional();
        Exception? rebuilt = failure.Rebuild();
        var thrown = new Thrown(name, scope, rebuilt ?? new UnrestoredException($"{failure.Type}: {failure.Message}"))
        {
            IsReplayed = true,
            HasOverlapped = failure.Overlapped,
            Lost = failure.LostIn(rebuilt),
        };
        _thrown.Add(thrown);
        if (thrown.Lost.Length > 0)
            _inexact = thrown;
        return thrown.Exception;
    }

    /// <summary>Adds the pending failures to the state, because the handler has continued.</summary>
    public void Commit()
    {
        if (!_hasPending || run.Outcome is JobOutcome.Failure)
            return;
        _hasPending = false;
        foreach (Thrown thrown in _thrown.Where(each => each.IsPending))
        {
            thrown.IsPending = false;
            StoredFailure failure = StoredFailure.Of(thrown.Exception) with { Overlapped = thrown.HasOverlapped };
            Section<StoredFailure[]> failures = run.Document.Failures;
            failures = failures.With(thrown.Name, [.. failures.GetOrDefault(thrown.Name) ?? [], failure]);
            if (failure.Lost is not null && _inexact is null)
                _optional.UnionWith(run.Names.FindUnreachedSteps());
            run.RecordBranch(DocumentWith(failures), $"The failure of step \"{thrown.Name}\"");
        }
    }

    /// <summary>Forgets the failures that a failed step has not continued past, so that its next call repeats them.</summary>
    public void DropPending(RunScope step) => _thrown.RemoveAll(each => each.IsPending && each.Scope == step);

    /// <summary>
    /// Rejects a suspension or a success if a replayed failure has led the handler into another branch. Any earlier, a concurrent
    /// branch could still reach the remaining steps.
    /// </summary>
    public void RequireSameBranch()
    {
        if (_inexact is not null && MissesStep())
            throw RejectBranch(_inexact);
    }

    /// <summary>Adds to an attempt's error why a step whose failure is still stored was not retried.</summary>
    public string Explain(string error) =>
        _thrown.FindLast(each => each.IsReplayed && !run.Document.Steps.TryGet(each.Name, out _)) is { } replayed
            ? $"{error}\nStep \"{replayed.Name}\" did not run again because its failure was caught earlier; to retry it, rethrow "
                + "that exception or pass it as the inner exception."
            : error;

    /// <summary>Removes the failures that have caused the exception that leaves a scope.</summary>
    public void OnLeft(RunScope scope, Exception exception)
    {
        foreach (Thrown thrown in _thrown.FindAll(each => each.Scope == scope && IsCausedBy(exception, each.Exception)))
        {
            if (
                thrown is { Lost.Length: > 0, HasOverlapped: false }
                && (thrown.Lost is ["class", ..] || MissesStep() || run.Names.FindUnreachedWait() is not null)
            )
            {
                // The failure stays, because a retry would otherwise run both branches.
                _ = RejectBranch(thrown);
                return;
            }

            _thrown.RemoveAll(each => each.Name == thrown.Name);
            if (!run.Document.Failures.TryGet(thrown.Name, out _))
                continue;
            IEnumerable<string> later = scope.UsedKeys.Where(used => used.UsedAt > thrown.At).Select(used => used.Key);
            _optional.UnionWith(run.Document.Expand(later));
            run.Change(DocumentWith(run.Document.Failures.Without(thrown.Name)));
        }
    }

    /// <summary>Returns the document without the failures of finished code, which no run executes again.</summary>
    public ResumeDocument Drop(ResumeDocument document, string[] keys)
    {
        if (keys.Length == 0 || (_thrown.Count == 0 && document.Failures.Entries.IsEmpty))
            return document;
        return Without(document.Expand(keys));

        ResumeDocument Without(HashSet<string> finished)
        {
            Rewind(finished);
            var kept = document.Failures.Entries.RemoveAll(step => finished.Contains(Keys.Step(step.Name)));
            return document with { Failures = new(kept) };
        }
    }

    /// <summary>Makes the next call of each of these steps count as its first.</summary>
    public void Rewind(HashSet<string> keys) => _thrown.RemoveAll(each => keys.Contains(Keys.Step(each.Name)));

    public void RewindAll() => _thrown.Clear();

    private static bool IsCausedBy(Exception exception, Exception cause) =>
        exception == cause
        || (
            exception is AggregateException aggregate
                ? aggregate.InnerExceptions.Any(each => IsCausedBy(each, cause))
                : exception.InnerException is { } inner && IsCausedBy(inner, cause)
        );

    private bool MissesStep() => !_optional.IsSupersetOf(run.Names.FindUnreachedSteps());

    private void LoadOptional() =>
        _optional.UnionWith(run.Document.Failures.Entries.SelectMany(step => step.Value).SelectMany(each => each.Optional ?? []));

    /// <summary>Stores the optional steps only once, so that the state does not grow quadratically.</summary>
    private ResumeDocument DocumentWith(Section<StoredFailure[]> failures)
    {
        LoadOptional();
        (string? name, StoredFailure[] list) = failures.Entries.Find(step => step.Value.Any(each => each.Lost is not null));
        if (name is not null && _optional.Count > 0)
            failures = failures.With(name, [list[0] with { Optional = [.. _optional] }, .. list[1..]]);
        return run.Document with { Failures = failures };
    }

    private Exception RejectBranch(Thrown thrown) =>
        run.Reject(
            $"The caught exception of step \"{thrown.Name}\" was replayed without its {string.Join(", ", thrown.Lost)}, and the "
                + "handler now takes another branch. Catch only the expected exception inside the step, and return a value to "
                + "branch on: catch (CardException e) when (e.IsDeclined) { return false; }"
        );

    private sealed record Thrown(string Name, RunScope Scope, Exception Exception)
    {
        public long At { get; } = Scope.Run.Tick();

        public bool IsReplayed { get; init; }

        public bool IsPending { get; set; }

        public bool HasOverlapped { get; init; }

        public string[] Lost { get; init; } = [];
    }

    private sealed class UnrestoredException(string message) : Exception(message);
}
