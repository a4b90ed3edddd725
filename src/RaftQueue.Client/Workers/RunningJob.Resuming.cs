namespace RaftQueue.Client.Workers;

public sealed partial class RunningJob
{
    private ResumableRun? _resumable;
    private UnsentState? _unsentState;
    private TaskCompletionSource<JobOutcome>? _abandoned;

    /// <summary>The worker's state for this run, which keeps the lease.</summary>
    internal IRunOwner? Owner { get; set; }

    /// <summary>Signaled when the worker is stopping.</summary>
    internal CancellationToken Stopping { get; init; }

    /// <summary>The run's steps, cursors and waits, or null if it has used none.</summary>
    internal ResumableRun? Resumable => Volatile.Read(ref _resumable);

    /// <summary>The resume state to send, or null if the run has not changed it.</summary>
    internal UnsentState? State => Volatile.Read(ref _unsentState);

    /// <summary>Completed if the run must end without its handler, which will never return.</summary>
    internal TaskCompletionSource<JobOutcome> Abandoned =>
        LazyInitializer.EnsureInitialized(ref _abandoned, static () => new(TaskCreationOptions.RunContinuationsAsynchronously));

    /// <summary>
    /// Runs a step and stores its result, or returns the stored result if the step finished in an earlier run of the job. A step
    /// runs at least once, because the worker may crash before the result is stored. Steps may run concurrently.
    /// </summary>
    /// <remarks>
    /// Return data only through the result, because a later run skips the body.
    /// </remarks>
    /// <param name="name">Identifies the step. It must be unique in the run, and the same in every run.</param>
    /// <param name="body">
    /// The work. It must not wait or add follow-up jobs. An exception fails the job's attempt, and the retry runs the step again,
    /// unless the error is final: a <see cref="PermanentFailureException"/>, or as <see cref="StepOptions"/> describes.
    /// </param>
    /// <param name="options">When the step's error is final, such as <c>new() { MaxAttempts = 3 }</c>.</param>
    /// <returns>
    /// The result as every run sees it: serialized and deserialized with
    /// <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>.
    /// </returns>
    /// <exception cref="StepException">The step's error is final, in this run or an earlier one.</exception>
    /// <exception cref="JobInterruptedException">A step has failed and will be retried, or the worker is stopping.</exception>
    /// <exception cref="OperationCanceledException">The lease is lost, or the job was cancelled.</exception>
    /// <exception cref="InvalidOperationException">
    /// The name was used before in this run, the result cannot be serialized, the job's state would exceed 1 MiB, the stored
    /// result has another type, or a transaction is open. The job fails permanently, even if the handler catches the exception.
    /// </exception>
    public Task<T> StepAsync<T>(string name, Func<Task<T>> body, StepOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(body);
        return StepAsync(name, _ => body(), RequireNoTimeout(name, options));
    }

    /// <summary>Runs a step without a result, unless it finished in an earlier run of the job.</summary>
    /// <inheritdoc cref="StepAsync{T}(string, Func{Task{T}}, StepOptions)" path="/remarks|/param|/exception"/>
    public Task StepAsync(string name, Func<Task> body, StepOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(body);
        return StepAsync(name, _ => body(), RequireNoTimeout(name, options));
    }

    /// <summary>Runs a step whose body takes a token, which is signaled with the handler's, and at the step's timeout.</summary>
    /// <inheritdoc cref="StepAsync{T}(string, Func{Task{T}}, StepOptions)"/>
    public Task<T> StepAsync<T>(string name, Func<CancellationToken, Task<T>> body, StepOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(body);
        return GetOrCreateResumable().StepAsync(name, body, type: null, options);
    }

    /// <summary>Runs a step without a result, whose token is signaled with the handler's, and at the step's timeout.</summary>
    /// <inheritdoc cref="StepAsync{T}(string, Func{Task{T}}, StepOptions)" path="/remarks|/param|/exception"/>
    public Task StepAsync(string name, Func<CancellationToken, Task> body, StepOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(body);
        return GetOrCreateResumable().StepAsync(name, RunAsync, ClientJson.Default.JsonText, options);

        async Task<JsonText> RunAsync(CancellationToken cancellationToken)
        {
            await body(cancellationToken).ConfigureAwait(false);
            return default;
        }
    }

    /// <summary>Returns a cursor, with which a long loop continues where an earlier run of the job stopped.</summary>
    /// <param name="name">Identifies the cursor. It must be unique among the cursors of the run.</param>
    /// <param name="initial">
    /// The position if no run has advanced the cursor. Positions are serialized with
    /// <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>.
    /// </param>
    /// <exception cref="InvalidOperationException">
    /// The name was used before in this run, or the stored position has another type. The job fails permanently.
    /// </exception>
    public JobCursor<T> Cursor<T>(string name, T initial) => GetOrCreateResumable().Cursor(name, initial);

    /// <summary>
    /// Enqueues child jobs and waits for them, without holding a worker or using an attempt. The first call unwinds the handler.
    /// When the children have finished, the handler runs again from its start, and the call returns them in order. If the cluster
    /// rejects a child, none is enqueued. Without children, the call returns at once.
    /// </summary>
    /// <param name="name">Identifies the wait. It must be unique among the waits of the run.</param>
    /// <param name="jobs">
    /// Up to 1,000 payloads or <see cref="NewJob"/> objects. A child goes to its <see cref="NewJob.Queue"/>, the queue that its
    /// type declares, or this job's queue. That queue must be in this job's shard. Every run must pass the same list.
    /// </param>
    /// <param name="onFailure">What happens to this job if a child dies or is cancelled.</param>
    /// <exception cref="JobInterruptedException">The job starts to wait.</exception>
    /// <exception cref="InvalidOperationException">
    /// The name was used before in this run, the jobs differ from those of an earlier run or exceed a limit, or the wait is
    /// inside a step or concurrent with a step or another wait. The job fails permanently.
    /// </exception>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        IEnumerable<T> jobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    )
    {
        ArgumentNullException.ThrowIfNull(jobs);
        return GetOrCreateResumable().Waits.WaitForJobsAsync(name, () => Task.FromResult(jobs), isCompared: true, onFailure);
    }

    /// <summary>
    /// Waits for the child jobs that a function lists. The function is not called again once the wait is stored, so it may query
    /// data that changes. It must not use steps, cursors, waits or follow-up jobs.
    /// </summary>
    /// <inheritdoc cref="WaitForJobsAsync{T}(string, IEnumerable{T}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<IEnumerable<T>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    )
    {
        ArgumentNullException.ThrowIfNull(listJobs);
        return WaitForJobsAsync(name, () => Task.FromResult(listJobs()), onFailure);
    }

    /// <inheritdoc cref="WaitForJobsAsync{T}(string, Func{IEnumerable{T}}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<Task<IEnumerable<T>>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    )
    {
        ArgumentNullException.ThrowIfNull(listJobs);
        return GetOrCreateResumable().Waits.WaitForJobsAsync(name, listJobs, isCompared: false, onFailure);
    }

    /// <inheritdoc cref="WaitForJobsAsync{T}(string, Func{IEnumerable{T}}, DependencyFailureBehavior)"/>
    public Task<IReadOnlyList<JobDependency>> WaitForJobsAsync<T>(
        string name,
        Func<Task<List<T>>> listJobs,
        DependencyFailureBehavior onFailure = DependencyFailureBehavior.Die
    )
    {
        ArgumentNullException.ThrowIfNull(listJobs);
        return WaitForJobsAsync(name, async () => (await listJobs().ConfigureAwait(false)).AsEnumerable(), onFailure);
    }

    /// <summary>
    /// Runs a step that enqueues an external job, and returns that job's id. Trigger the event in a later step, and then call
    /// <see cref="WaitForEventAsync"/>. The event's sender calls <c>IRaftQueueClient.CompleteAsync</c>.
    /// </summary>
    /// <param name="name">The name of the step.</param>
    /// <param name="timeout">
    /// How long after its creation the external job dies unless it is completed. With <see cref="Timeout.InfiniteTimeSpan"/>,
    /// only its queue's default applies. Null has the same effect, but logs a warning.
    /// </param>
    /// <param name="options">
    /// Settings such as a unique key, by which the sender can find the job. <see cref="EnqueueOptions.Queue"/> defaults to this
    /// job's queue, <c>Keep</c> to 14 days, and the key to <c>ID:RUNS:NAME</c> of this job and step. This job fails
    /// permanently if it did not create the holder of the key, or has used the key for another event that has not timed out.
    /// </param>
    /// <param name="shared">Whether to use any external job that holds the key, so that several jobs wait for one event.</param>
    /// <inheritdoc cref="StepAsync{T}(string, Func{Task{T}}, StepOptions)" path="/exception"/>
    public Task<string> CreateExternalAsync(
        string name,
        TimeSpan? timeout,
        EnqueueOptions? options = null,
        bool shared = false
    ) => GetOrCreateResumable().Events.CreateAsync(name, timeout, options?.ToJob() ?? new NewJob(), shared);

    /// <summary>Runs a step that enqueues an external job with a payload, such as what to approve, and returns its id.</summary>
    /// <inheritdoc cref="CreateExternalAsync(string, TimeSpan?, EnqueueOptions?, bool)"/>
    public Task<string> CreateExternalAsync<T>(
        string name,
        TimeSpan? timeout,
        T payload,
        EnqueueOptions? options,
        bool shared = false
    )
    {
        ResumableRun run = GetOrCreateResumable();
        NewJob job = (options?.ToJob() ?? new NewJob()) with { Payload = run.Client.ToJson(payload) };
        return run.Events.CreateAsync(name, timeout, job, shared);
    }

    /// <summary>
    /// Waits for an external job, without holding a worker or using an attempt. The first call unwinds the handler. When the
    /// external job has finished, the handler runs again from its start, and the call returns that job.
    /// </summary>
    /// <param name="name">Identifies the wait. It must be unique among the waits of the run.</param>
    /// <param name="id">
    /// The id from <see cref="CreateExternalAsync(string, TimeSpan?, EnqueueOptions?, bool)"/>. It must be the same in every run.
    /// </param>
    /// <returns>
    /// The external job with its result. Its state is <see cref="JobState.Succeeded"/>, <see cref="JobState.Dead"/> after an
    /// error or a timeout, or <see cref="JobState.Cancelled"/>.
    /// </returns>
    /// <inheritdoc cref="WaitForJobsAsync{T}(string, IEnumerable{T}, DependencyFailureBehavior)" path="/exception"/>
    public Task<JobDependency> WaitForEventAsync(string name, string id)
    {
        ArgumentException.ThrowIfNullOrEmpty(id);
        return GetOrCreateResumable().Waits.WaitForEventAsync(name, id);
    }

    /// <summary>
    /// Waits for a time, without holding a worker or using an attempt. The first call unwinds the handler. When the time has
    /// passed on the cluster's clock, the handler runs again from its start, and the call returns.
    /// </summary>
    /// <param name="name">Identifies the sleep. It must be unique among the sleeps of the run.</param>
    /// <param name="duration">The time from the first call. If it is zero or negative, that call returns at once.</param>
    /// <exception cref="JobInterruptedException">The job starts to sleep, or was woken early and sleeps again.</exception>
    /// <exception cref="InvalidOperationException">
    /// The name was used before in this run, or the sleep is inside a step or a transaction, or concurrent with a step or a wait.
    /// The job fails permanently.
    /// </exception>
    public Task SleepAsync(string name, TimeSpan duration) => GetOrCreateResumable().Waits.SleepAsync(name, duration);

    /// <summary>
    /// Returns the job's next unread message with a name, even one that was sent before the job started, or null after
    /// the timeout. Every later run gets the same outcome, except that a snooze or a death directly after a timeout makes it look
    /// again. The call waits as <see cref="SleepAsync"/> does, with the same rules.
    /// </summary>
    /// <typeparam name="T">
    /// The type of the payload. If the payload cannot be read as that, the job fails permanently, and a retry skips that message
    /// if it still does not fit.
    /// </typeparam>
    /// <param name="name">Identifies the call. It must be unique among the receives of the run.</param>
    /// <param name="messageName">The name that the sender passes to <see cref="IJobMessageSender.SendAsync"/>.</param>
    /// <param name="timeout">A finite time from the first call. If it is zero, the call only looks for a message.</param>
    /// <inheritdoc cref="SleepAsync" path="/exception"/>
    public Task<JobMessage<T>?> ReceiveAsync<T>(string name, string messageName, TimeSpan timeout) =>
        GetOrCreateResumable().Waits.ReceiveAsync<T>(name, messageName, timeout);

    /// <summary>
    /// Replaces the job's resume state, for a handler that uses no steps. The state is sent within about a second, and with a
    /// failure or a release.
    /// </summary>
    internal void SetResumeState(JsonText state) => GetOrCreateState().Set(() => state);

    /// <summary>Returns the run that must confirm the outcome. A stored state counts even if the handler ignored it.</summary>
    internal ResumableRun? FindResumable() =>
        Resumable is null && Job.ResumeState is not null && State is null && ResumeDocument.Of(Job) is not null
            ? GetOrCreateResumable()
            : Resumable;

    internal UnsentState GetOrCreateState() => LazyInitializer.EnsureInitialized(ref _unsentState, static () => new());

    private StepOptions? RequireNoTimeout(string name, StepOptions? options) =>
        options?.Timeout is null
            ? options
            : throw GetOrCreateResumable()
                .Reject($"Step \"{name}\" has a Timeout, but a body without a token. Use token => WorkAsync(token).");

    // A state that another handler has left must still be checked when the run ends.
    private ResumableRun GetOrCreateResumable() =>
        InSequence is not null && Job.ResumeState is null
            ? throw new PermanentFailureException("Steps, cursors and waits are not available in an ordered batch handler.")
            : Resumable ?? LazyInitializer.EnsureInitialized(ref _resumable, () => new ResumableRun(this, Owner!));
}
