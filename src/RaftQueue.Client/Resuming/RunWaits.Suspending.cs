namespace RaftQueue.Client;

internal sealed partial class RunWaits
{
    /// <summary>The caller's latest wait. The caller's catch blocks see it, but other asynchronous methods do not.</summary>
    private static readonly AsyncLocal<Call?> LatestCall = new();

    // The calls that have neither returned nor suspended the job.
    private readonly List<Call> _preparing = [];
    private Call? _suspended;

    // The call that will suspend the job when the losers of a race have ended.
    private Call? _draining;

    /// <summary>
    /// Rejects a step that starts before the suspension was awaited. A later step may be in any finally block, and receives the
    /// suspension instead. Requires the lock.
    /// </summary>
    public void RejectIfConcurrentStep(string key)
    {
        if (_suspended is { WasAwaited: false })
            throw RejectConcurrent(_suspended, key);
        if (_draining is not null && run.Outcome is null && run.Scope.Key is null)
            throw RejectConcurrent(_draining, key);
    }

    /// <summary>Requires the lock.</summary>
    public bool IsPreparingSince(RunScope scope, long time) =>
        scope.Key is null && _preparing is [.., var call] && call.At > time;

    /// <summary>Returns the rejection for a return that would ignore a wait, or null. Requires the lock.</summary>
    public Exception? RejectUnawaited() =>
        _preparing is [var call, ..]
            ? run.Reject($"The handler returned without awaiting the {Keys.Describe(call.Key)}. Await each wait by itself.")
            : null;

    /// <summary>Not an async method, because the caller must inherit <see cref="LatestCall"/>.</summary>
    /// <param name="body">Returns the wait's result, which is ignored if the call has suspended the job.</param>
    private Task<T> StartAsync<T>(string key, Func<Call, Task<T?>> body)
        where T : class
    {
        var call = new Call(key);
        if (Volatile.Read(ref _suspended) is null)
            LatestCall.Value = call;
        return run.CallAsync(() => RunAsync().Unwrap());

        async Task<Task<T>> RunAsync()
        {
            Enter(call);
            try
            {
                if (call.IsGuarded)
                    await run.Unreached.RequireNoneAsync(key).ConfigureAwait(false);
                T? result = await body(call).ConfigureAwait(false);

                // The run that suspended the job had delivered these outcomes before.
                if (call.Suspension is null && call.HasStarted && run.Scope.Gate.HasReplays)
                    await run.Scope.Gate.NextTurn();
                if (call.HasTimedOut)
                {
                    lock (run.Lock)
                        run.Timeouts.Add(Keys.NameOf(key));
                }

                return call.Suspension is { } suspension ? Task.FromException<T>(suspension) : Task.FromResult(result!);
            }
            catch
            {
                // The handler may try again if a request has failed.
                lock (run.Lock)
                    run.Names.Free(call.Key);
                throw;
            }
            finally
            {
                lock (run.Lock)
                {
                    _preparing.Remove(call);
                    if (_draining == call)
                        _draining = null;
                }
            }
        }
    }

    private void Enter(Call call)
    {
        lock (run.Lock)
        {
            // A retry policy that catches everything repeats the same wait from another method.
            if (_suspended is { } first && !(first.WasAwaited && (LatestCall.Value == first || first.Key == call.Key)))
                throw RejectConcurrent(first, call.Key);
            RunScope scope = run.Enter(call.Key);
            if (scope.Key is not null)
                throw run.Reject($"The {Keys.Describe(call.Key)} is inside {scope}, which would run twice. Wait after the step.");
            (string kind, string name) = (Keys.KindOf(call.Key), Keys.NameOf(call.Key));
            StoredWait? stored = kind == "wait" ? run.Document.Waits.GetOrDefault(name) : null;
            call.HasStarted = kind switch
            {
                "sleep" => run.Document.Sleeps.TryGet(name, out _),
                "receive" => run.Document.Receives.TryGet(name, out _),
                _ => stored?.Count > 0,
            };
            call.IsGuarded = kind != "sleep" && stored is null && !call.HasStarted;
            if (run.FollowUpCount < stored?.FollowUps)
            {
                throw run.Reject(
                    $"The {Keys.Describe(call.Key)} is reached with fewer follow-up jobs than in an earlier run. Every run must "
                        + "add them again. Add them after the wait, or decide in a step whether to add them."
                );
            }

            call.FollowUps = run.FollowUpCount > 0 ? run.FollowUpCount : null;
            call.At = run.Tick();
            _preparing.Add(call);
        }
    }

    /// <summary>Waits for the losers of a race, and rejects any other concurrent work.</summary>
    private Task DrainAsync(Call call)
    {
        lock (run.Lock)
        {
            run.ThrowIfDecided();
            if ((run.Scope.FindUnawaitedStep()?.Key ?? _preparing.Find(each => each != call)?.Key) is { } other)
                throw RejectConcurrent(call, other);
            _draining = call;
        }

        return run.Scope.DrainAsync();
    }

    /// <summary>Requires the lock.</summary>
    private void Suspend(Call call, JobOutcome.Return release, ResumeDocument document)
    {
        run.ThrowIfDecided();
        if (_preparing.Find(each => each != call) is { } other)
            throw RejectConcurrent(call, other.Key);
        document = run.Failures.NumberCall(document, call.Key);
        document = run.WithinLimit(run.Failures.MarkContinued(document), $"The {Keys.Describe(call.Key)}");
        (call.Suspension, _suspended) = (run.End(release with { State = document }), call);
    }

    private Exception RejectConcurrent(Call call, string otherKey) =>
        run.Reject(
            $"The {Keys.Describe(call.Key)} runs concurrently with {Keys.Describe(otherKey)}. Await each wait by itself, and let "
                + "JobInterruptedException propagate. Instead of Task.WhenAll, wait for one list of children. Instead of "
                + "Task.WhenAny, wait for one external job with several possible results, or one message name with "
                + "several payloads. For a time limit, use the "
                + "step's Timeout option or the event's timeout. Make a branch that may lose a race one step."
        );

    private sealed class Call(string key)
    {
        public string Key => key;

        /// <summary>The logical time of the call.</summary>
        public long At { get; set; }

        /// <summary>Whether an earlier run has suspended the job for this call.</summary>
        public bool HasStarted { get; set; }

        /// <summary>Whether the call is a wait or a receive without a record.</summary>
        public bool IsGuarded { get; set; }

        /// <summary>Whether the call is a receive that returns a timeout.</summary>
        public bool HasTimedOut { get; set; }

        public int? FollowUps { get; set; }

        /// <summary>The exception in the wait's task. It is first thrown, and gets a stack trace, when that is awaited.</summary>
        public Exception? Suspension { get; set; }

        public bool WasAwaited => Suspension?.StackTrace is not null;
    }
}
