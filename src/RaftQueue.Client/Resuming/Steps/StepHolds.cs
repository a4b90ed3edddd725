namespace RaftQueue.Client;

/// <summary>
/// Delays a step's outcome until the calls that preceded it in an earlier run have been made again. A stored outcome would
/// otherwise overtake the timer, I/O or semaphore that caused those calls. Guarded by the run's lock.
/// </summary>
/// <remarks>
/// Calls are counted from the scope's beginning, not from the held step's call, because threads make them in varying order.
/// </remarks>
internal sealed class StepHolds(ResumableRun run, CancellationToken stopping)
{
    private const int GraceMs = 1000;

    private readonly List<(RunScope Step, long Calls, CancellationTokenSource Ended)> _active = [];

    /// <summary>Holds the running steps in later runs, including the new one, whose thread may then be the first.</summary>
    public void OnDetachedCall(RunScope scope)
    {
        Section<long[]> holds = run.Document.Holds;
        foreach (RunScope step in scope.PendingSteps.Where(step => !step.IsReplayed))
        {
            string name = Keys.NameOf(step.Key!);
            long[] earlier = holds.GetOrDefault(name) ?? [0, 0];
            long elapsedMs = Environment.TickCount64 - step.CalledAtMs;
            holds = holds.With(name, [Math.Max(earlier[0], scope.OverlappingCalls.Count), Math.Max(earlier[1], elapsedMs)]);
        }

        ResumeDocument document = run.Document with { Holds = holds };
        if (document.CountBytes() <= ResumeDocument.MaxBytes / 2)
            run.RecordBranch(document, "The order of the steps");
    }

    /// <summary>Ends the holds that waited for this call. Returns a token for the end of its own hold, if it has one.</summary>
    public CancellationToken OnCall(RunScope step)
    {
        RunScope scope = step.Parent!;
        int made = scope.OverlappingCalls.Count;
        EndWhere((held, needed) => held.Parent == scope && needed <= made);
        if (run.Document.Holds.GetOrDefault(Keys.NameOf(step.Key!)) is not [long calls, long elapsedMs] || calls <= made)
            return CancellationToken.None;

        // Changed code may never make the calls.
        var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, scope.Token);
        ended.CancelAfter((int)Math.Min((2.0 * elapsedMs) + GraceMs, int.MaxValue));
        _active.Add((step, calls, ended));
        return ended.Token;
    }

    public void EndIn(RunScope scope) => EndWhere((step, _) => step.Parent == scope);

    public void EndAll() => EndWhere((_, _) => true);

    private void EndWhere(Func<RunScope, long, bool> matches)
    {
        for (int i = _active.Count - 1; i >= 0; i--)
        {
            (RunScope step, long calls, CancellationTokenSource ended) = _active[i];
            if (!matches(step, calls))
                continue;
            _active.RemoveAt(i);
            ended.Cancel();
            ended.Dispose();
        }
    }
}
