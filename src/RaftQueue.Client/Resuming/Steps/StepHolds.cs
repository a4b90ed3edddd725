namespace RaftQueue.Client;

/// <summary>
/// Delays a step's outcome until the calls that preceded it in an earlier run have been made again. A stored outcome would
/// otherwise overtake the timer, I/O or semaphore that caused those calls, or be ready before the handler looks for the winner of
/// its race. Guarded by the run's lock.
/// </summary>
/// <remarks>
/// Calls are counted from the scope's beginning, not from the held step's call, because threads make them in varying order.
/// </remarks>
internal sealed class StepHolds(ResumableRun run, CancellationToken stopping)
{
    private const int GraceMs = 1000;

    // With more pending steps, only the first call that passes a step holds it, or a fan-out's cost would grow quadratically.
    private const int MaxUpdatedHolds = 16;

    private readonly List<(RunScope Step, long Calls, CancellationTokenSource Ended, Timer Expiry)> _active = [];

    // Changed code may never make the calls. The first hold that expires ends all others, or each would take its own time.
    private CancellationTokenSource? _expired;

    /// <summary>Holds the steps that a new one has passed. A detached call also holds itself, as threads may swap.</summary>
    public void OnNewStep(RunScope scope, bool isDetached) => Record(scope, isDetached);

    /// <summary>Counts the call of a cursor, wait or sleep, which may act on the winner of a race.</summary>
    public void OnOtherCall(RunScope scope)
    {
        if (!scope.PendingSteps.Exists(step => step.IsOvertaken))
            return;
        scope.OverlappingCalls.Add(run.Tick());
        EndWhere((held, needed) => held.Parent == scope && needed <= scope.OverlappingCalls.Count);
        Record(scope, isDetached: false);
    }

    /// <summary>Counts a new step that a shutdown refuses, because the next run must keep the winner on which it acts.</summary>
    public void BeforeNewStep(RunScope scope)
    {
        if (stopping.IsCancellationRequested)
            OnOtherCall(scope);
    }

    /// <summary>Ends the holds that waited for this call. Returns a token for the end of its own hold, if it has one.</summary>
    public CancellationToken OnCall(RunScope step)
    {
        RunScope scope = step.Parent!;
        int made = scope.OverlappingCalls.Count;
        EndWhere((held, needed) => held.Parent == scope && needed <= made);
        if (run.Document.Holds.GetOrDefault(Keys.NameOf(step.Key!)) is not [long calls, long elapsedMs] || calls <= made)
            return CancellationToken.None;
        CancellationTokenSource expired = _expired ??= new();
        var ended = CancellationTokenSource.CreateLinkedTokenSource(stopping, scope.Token, expired.Token);
        int limitMs = (int)Math.Min((2.0 * elapsedMs) + GraceMs, int.MaxValue);
        _active.Add((step, calls, ended, new Timer(_ => expired.Cancel(), state: null, limitMs, Timeout.Infinite)));
        return ended.Token;
    }

    /// <summary>Lets no hold wait for the calls of a finished iteration, which later runs skip.</summary>
    public ResumeDocument WithoutSkippedCalls(ResumeDocument document, RunScope scope)
    {
        EndIn(scope);
        Section<long[]> holds = document.Holds;
        int made = scope.OverlappingCalls.Count;
        foreach ((string name, long[] hold) in holds.Entries.Where(each => each.Value[0] > made))
        {
            string key = Keys.Step(name);
            if (scope.UsedKeys.Exists(used => used.Key == key))
                holds = holds.With(name, [made, hold[1]]);
        }

        return document with
        {
            Holds = holds,
        };
    }

    public void EndIn(RunScope scope) => EndWhere((step, _) => step.Parent == scope);

    public void EndAll() => EndWhere((_, _) => true);

    private void Record(RunScope scope, bool isDetached)
    {
        Section<long[]> holds = run.Document.Holds;
        bool isWide = scope.PendingSteps.Count > MaxUpdatedHolds;
        foreach (RunScope step in scope.PendingSteps)
        {
            if (!(isDetached && !step.IsReplayed) && (!step.IsOvertaken || (isWide && step.WasPassed)))
                continue;
            step.WasPassed = step.IsOvertaken;
            string name = Keys.NameOf(step.Key!);
            long[] earlier = holds.GetOrDefault(name) ?? [0, 0];
            if (earlier[0] < scope.OverlappingCalls.Count)
                holds = holds.With(
                    name,
                    [scope.OverlappingCalls.Count, Math.Max(earlier[1], Environment.TickCount64 - step.CalledAtMs)]
                );
        }

        // Code that has yet to reach a stored wait may be the wrong code.
        if (holds == run.Document.Holds || run.Unreached.Find() is not null)
            return;
        ResumeDocument document = run.Document with { Holds = holds };
        if (document.CountBytes() <= ResumeDocument.MaxBytes / 2)
            run.RecordBranch(document, "The order of the steps");
    }

    private void EndWhere(Func<RunScope, long, bool> matches)
    {
        for (int i = _active.Count - 1; i >= 0; i--)
        {
            (RunScope step, long calls, CancellationTokenSource ended, Timer expiry) = _active[i];
            if (!matches(step, calls))
                continue;
            _active.RemoveAt(i);
            expiry.Dispose();
            ended.Cancel();
            ended.Dispose();
        }
    }
}
