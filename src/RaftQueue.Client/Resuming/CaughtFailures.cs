namespace RaftQueue.Client;

/// <summary>
/// Makes a handler keep the branch that it took after a step failed. A failure is stored when the handler continues past it, and
/// removed when it leaves its scope, so that a retry runs the step again. Guarded by the run's lock.
/// </summary>
internal sealed class CaughtFailures(ResumableRun run)
{
    // The failures that the steps have thrown in this run, in order.
    private readonly List<Thrown> _thrown = [];
    private bool _hasPending;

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
        Exception exception = failure.Rebuild() ?? new UnrestoredException($"{failure.Type}: {failure.Message}");
        _thrown.Add(
            new Thrown(name, scope, exception) { MustBeCaught = exception is UnrestoredException && failure.Next is null }
        );
        if (failure.Next is { } next)
            scope.ExpectedCalls.Add((name, next with { FollowUps = scope.FollowUps + next.FollowUps }));
        return exception;
    }

    /// <summary>Adds the pending failures to the state, because the handler has continued.</summary>
    /// <param name="key">The step, cursor or wait that is called, or null for an advance.</param>
    public void Commit(RunScope scope, string? key)
    {
        if (!_hasPending || run.Outcome is JobOutcome.Failure)
            return;
        _hasPending = false;
        foreach (Thrown thrown in _thrown.Where(each => each.IsPending))
        {
            thrown.IsPending = false;
            var failure = StoredFailure.Of(thrown.Exception, out bool isExact);
            if (!isExact && key is not null && thrown.Scope == scope && !thrown.HasOverlapped)
                failure = failure with { Next = new NextCall(key, scope.FollowUps - thrown.FollowUps) };
            Section<StoredFailure[]> failures = run.Document.Failures;
            failures = failures.With(thrown.Name, [.. failures.GetOrDefault(thrown.Name) ?? [], failure]);
            run.RecordBranch(run.Document with { Failures = failures }, $"The failure of step \"{thrown.Name}\"");
        }
    }

    public void OnCalled(RunScope scope, string key)
    {
        if (scope.ExpectedCalls.Find(each => each.Call.Key == key && each.Call.FollowUps != scope.FollowUps).Step is { } step)
            throw RejectBranch(step);
        scope.ExpectedCalls.RemoveAll(each => each.Call.Key == key);
    }

    /// <summary>Rejects new work, or the end of a scope, if a replayed failure has led the scope into another branch.</summary>
    public void RequireSameBranch(RunScope scope)
    {
        foreach ((string step, NextCall call) in scope.ExpectedCalls)
        {
            if (!run.Names.IsUsed(call.Key))
                throw RejectBranch(step);
        }

        scope.ExpectedCalls.Clear();
    }

    /// <summary>Removes the failures that have caused the exception that leaves a scope.</summary>
    public void OnLeft(RunScope scope, Exception exception)
    {
        foreach (Thrown thrown in _thrown.FindAll(each => each.Scope == scope && IsCausedBy(exception, each.Exception)))
        {
            bool wasCaughtBefore = scope.ExpectedCalls.Exists(each =>
                each.Step == thrown.Name && !run.Names.IsUsed(each.Call.Key)
            );
            if (thrown.MustBeCaught || wasCaughtBefore)
            {
                // The failure stays, because a retry would otherwise run both branches.
                _ = RejectBranch(thrown.Name);
                return;
            }

            _thrown.RemoveAll(each => each.Name == thrown.Name);
            if (run.Document.Failures.TryGet(thrown.Name, out _))
                run.Change(run.Document with { Failures = run.Document.Failures.Without(thrown.Name) });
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

    private Exception RejectBranch(string step) =>
        run.Reject(
            $"The handler caught a failure of step \"{step}\" in an earlier run, and now takes another branch, because that "
                + "exception cannot be restored exactly. Catch the exception inside the step, and return a value to branch on."
        );

    private sealed record Thrown(string Name, RunScope Scope, Exception Exception)
    {
        public int FollowUps { get; } = Scope.FollowUps;

        public bool IsPending { get; set; }

        public bool HasOverlapped { get; init; }

        /// <summary>Whether nothing else would detect that a catch clause for the original class no longer matches.</summary>
        public bool MustBeCaught { get; init; }
    }

    private sealed class UnrestoredException(string message) : Exception(message);
}
