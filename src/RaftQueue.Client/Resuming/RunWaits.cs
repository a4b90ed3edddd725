namespace RaftQueue.Client;

/// <summary>The waits of a run. A job can be released for only one wait, so concurrent ones are rejected. Thread-safe.</summary>
internal sealed class RunWaits(ResumableRun run)
{
    private const int MaxChildren = 1000;
    private const int MaxDependencies = 10_000;

    /// <summary>The caller's latest wait. The caller's catch blocks see it, but other asynchronous methods do not.</summary>
    private static readonly AsyncLocal<Call?> LatestCall = new();

    // The calls that have neither returned nor suspended the job.
    private readonly List<Call> _preparing = [];
    private Call? _suspended;

    /// <param name="isCompared">Whether every run lists the children, so that they can be compared with the stored ones.</param>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<Task<IEnumerable<T>>> list,
        bool isCompared,
        DependencyFailureBehavior onFailure
    ) => StartAsync<IReadOnlyList<JobDependency>>(name, async call =>
        {
            StoredWait? stored = run.Document.Waits.GetOrDefault(name);
            if (stored is not null && (!isCompared || stored.Digest is null))
                return await ReadAsync(name, stored, isEvent: false).ConfigureAwait(false);
            (NewJob[] jobs, string? digest) = await ListAsync(call, list, isCompared).ConfigureAwait(false);
            if (stored is not null)
            {
                return stored.Digest == digest
                    ? await ReadAsync(name, stored, isEvent: false).ConfigureAwait(false)
                    : throw run.Reject(
                        $"The children of wait \"{name}\" differ from those of an earlier run. Pass a function that builds the "
                            + "list, which is not called again: WaitForJobsAsync(name, () => ListChildrenAsync())."
                    );
            }

            for (int i = 0; i < jobs.Length; i++)
            {
                NewJob child = await run.Client.PrepareAsync(jobs[i]).ConfigureAwait(false);
                jobs[i] = child with { Ref = child.Ref ?? $"wait-{i}" };
            }

            stored = new StoredWait(run.Job.Dependencies.Count, jobs.Length, digest, FollowUps: call.FollowUps);
            Begin(call, new JobWait(name, [.. jobs.Select(child => "#" + child.Ref)], onFailure, stored), jobs);
            return [];
        });

    public Task<JobDependency> WaitForEventAsync(string name, string id) => StartAsync(name, async call =>
        {
            if (!run.Document.Waits.TryGet(name, out StoredWait? stored))
            {
                stored = new StoredWait(run.Job.Dependencies.Count, Count: 1, FollowUps: call.FollowUps);
                Begin(call, new JobWait(name, [id], DependencyFailureBehavior.Run, stored), children: null);
                return null;
            }

            if (stored.Count != 1 || run.Job.Dependencies[stored.First].Id != id)
            {
                throw run.Reject(
                    $"The wait \"{name}\" is for job {id}, but was for something else in an earlier run. Use the id that "
                        + "CreateExternalAsync returns, or another step's result."
                );
            }

            JobDependency outcome = (await ReadAsync(name, stored, isEvent: true).ConfigureAwait(false))[0];
            run.Events.OnOutcome(outcome);
            return outcome;
        });

    public ResumeDocument DocumentWith(string name, StoredWait wait) =>
        run.Document with
        {
            Waits = run.Document.Waits.With(name, wait),
        };

    /// <summary>
    /// Rejects a step that starts before the suspension was awaited. A later step may be in any finally block, and receives the
    /// suspension instead. Requires the lock.
    /// </summary>
    public void RejectIfConcurrentStep(string key)
    {
        if (_suspended is { WasAwaited: false })
            throw RejectConcurrent(_suspended, key);
    }

    /// <summary>Requires the lock.</summary>
    public bool IsPreparingSince(RunScope scope, long time) =>
        scope.Key is null && _preparing is [.., var call] && call.At > time;

    /// <summary>Rejects a success that would ignore a wait. Requires the lock.</summary>
    public void RequireAllFinished()
    {
        if (_preparing is [var call, ..])
            throw run.Reject($"The handler returned without awaiting the {Keys.Describe(call.Key)}. Await each wait by itself.");
        if (run.Names.FindUnreachedWait() is { } name)
        {
            throw run.Reject(
                $"The handler returned without reaching the wait \"{name}\" of an earlier run. Decide in a step whether to wait. "
                    + "To page through a query, pass WaitForJobsAsync a function that reads one page, until a page is empty."
            );
        }
    }

    /// <summary>Not an async method, because the caller must inherit <see cref="LatestCall"/>.</summary>
    /// <param name="body">Returns the wait's result, which is ignored if the call has suspended the job.</param>
    private Task<T> StartAsync<T>(string name, Func<Call, Task<T?>> body)
        where T : class
    {
        var call = new Call(Keys.Wait(name));
        if (Volatile.Read(ref _suspended) is null)
            LatestCall.Value = call;
        return RunAsync().Unwrap();

        async Task<Task<T>> RunAsync()
        {
            Enter(call);
            try
            {
                T? result = await body(call).ConfigureAwait(false);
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
                    _preparing.Remove(call);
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
            if (run.FollowUpCount < run.Document.Waits.GetOrDefault(Keys.NameOf(call.Key))?.FollowUps)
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

    private async Task<(NewJob[] Jobs, string? Digest)> ListAsync<T>(Call call, Func<Task<IEnumerable<T>>> list, bool isCompared)
    {
        if (!isCompared)
            run.Scope = new RunScope(run, run.Scope, call.Key) { IsListingChildren = true };
        T[] children;
        try
        {
            children = [.. (await list().ConfigureAwait(false)).Take(MaxChildren + 1)];
        }
        catch (Exception exception) when (!isCompared && exception is not JobInterruptedException)
        {
            run.OnListingThrew(exception);
            throw;
        }

        if (children.Length > MaxChildren)
        {
            throw run.Reject(
                $"The {Keys.Describe(call.Key)} has more than 1,000 children. Give each child several items, or wait for one "
                    + "page at a time, with the page's number in the name."
            );
        }

        try
        {
            IEnumerable<NewJob> created = children.Select(child => run.Client.ToJob(child, options: null));
            NewJob[] jobs = [.. created.Select(job => job with { Queue = run.QueueOf(job) })];
            return (jobs, isCompared ? ChildDigest.Of(jobs) : null);
        }
        catch (Exception exception)
        {
            throw run.Reject($"A child of {Keys.Describe(call.Key)} cannot be serialized. {exception.Message}", exception);
        }
    }

    /// <summary>Suspends the job, or only records the wait if it is empty.</summary>
    private void Begin(Call call, JobWait wait, NewJob[]? children)
    {
        string subject = $"The wait \"{wait.Name}\"";
        lock (run.Lock)
        {
            run.ThrowIfDecided();
            if (wait.DependsOn.Count == 0)
            {
                run.RecordBranch(DocumentWith(wait.Name, wait.Stored), subject);
                return;
            }

            if ((run.RunningStep?.Key ?? _preparing.Find(each => each != call)?.Key) is { } other)
                throw RejectConcurrent(call, other);
            run.Failures.RequireSameBranch();
            if (wait.Stored.First + wait.Stored.Count > MaxDependencies)
            {
                throw run.Reject(
                    $"{subject} would give the job more than 10,000 dependencies. Give each child several items, or let "
                        + "children wait for children of their own."
                );
            }

            run.WithinLimit(DocumentWith(wait.Name, wait.Stored), subject);
            string reason = $"The job waits for \"{wait.Name}\".";
            var release = new JobOutcome.Return(Delay: null, reason, Started: true) { Wait = wait, FollowUps = children };
            (call.Suspension, _suspended) = (run.End(release), call);
        }
    }

    /// <summary>Returns the jobs of a wait that an earlier run began.</summary>
    private async Task<JobDependency[]> ReadAsync(string name, StoredWait wait, bool isEvent)
    {
        JobDependency[] jobs = [.. run.Job.Dependencies.Skip(wait.First).Take(wait.Count)];
        if (jobs.Any(job => job.ResultOmitted))
        {
            IAsyncEnumerable<JobDependency> all = run.Client.ListDependenciesAsync(run.Job.Id, run.HandlerToken);
            jobs = await all.Skip(wait.First).Take(wait.Count).ToArrayAsync(run.HandlerToken).ConfigureAwait(false);
        }

        if (wait.WithNewFailures(jobs, isEvent) is { } changed)
        {
            wait = changed;
            lock (run.Lock)
                run.RecordBranch(DocumentWith(name, wait), $"The failed jobs of wait \"{name}\"");
        }

        return [.. jobs.Select(wait.AsRecorded)];
    }

    private Exception RejectConcurrent(Call call, string otherKey) =>
        run.Reject(
            $"The {Keys.Describe(call.Key)} runs concurrently with {Keys.Describe(otherKey)}. Await each wait by itself, and let "
                + "JobInterruptedException propagate. Instead of Task.WhenAll, wait for one list of children. Instead of "
                + "Task.WhenAny, wait for one external job with several possible results."
        );

    private sealed class Call(string key)
    {
        public string Key => key;

        /// <summary>The logical time of the call.</summary>
        public long At { get; set; }

        public int? FollowUps { get; set; }

        /// <summary>The exception in the wait's task. It is first thrown, and gets a stack trace, when that is awaited.</summary>
        public Exception? Suspension { get; set; }

        public bool WasAwaited => Suspension?.StackTrace is not null;
    }
}

/// <summary>What a released job waits for.</summary>
/// <param name="DependsOn">References to the follow-up jobs of the release, or the id of an external job.</param>
internal sealed record JobWait(
    string Name,
    IReadOnlyList<string> DependsOn,
    DependencyFailureBehavior OnFailure,
    StoredWait Stored
);
