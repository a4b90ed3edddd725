using System.Runtime.CompilerServices;

namespace RaftQueue.Client;

/// <summary>The context that a handler receives for one attempt of a job.</summary>
/// <remarks>In a unit test, pass a <c>TestJobContext</c> from the RaftQueue.Testing package.</remarks>
public partial class JobContext
{
    private readonly RunningJob _run;

    internal JobContext(RunningJob run, IServiceProvider services)
    {
        _run = run;
        Services = services;
    }

    /// <summary>
    /// Gets the scoped services from which the handler is resolved. Middleware can use them to initialize the handler's
    /// dependencies.
    /// </summary>
    public IServiceProvider Services { get; }

    /// <summary>Gets the client that leased the job, which is a keyed client if the handler is bound to one.</summary>
    public virtual IRaftQueueClient Client => WorkerClient;

    /// <summary>Gets the full job, including its id, tags, headers and previous attempts.</summary>
    public JobInfo Job => _run.Job;

    internal RunningJob RunningJob => _run;

    /// <summary>The client that serializes the job's values. Unlike <see cref="Client"/>, it is never a test's mock.</summary>
    internal RaftQueueClient WorkerClient => _run.Owner!.Client;

    /// <summary>Gets the attempt number, starting at 1.</summary>
    public int Attempt => _run.Job.Attempt;

    /// <summary>
    /// Gets the fencing token, which increases with every lease in the queue. Pass it to downstream systems that must reject a
    /// worker whose lease has expired.
    /// </summary>
    public long Fence => _run.Fence;

    /// <summary>
    /// Gets or sets the progress that clients see when they read the job, at most 4 KiB. Changes are sent within about a second,
    /// so a job that finishes sooner reports no progress. Use the job's result for final output.
    /// </summary>
    public JsonText? Progress
    {
        get => _run.Progress;
        set => _run.Progress = value;
    }

    /// <inheritdoc cref="RunningJob.Then"/>
    // Prefers this overload to the generic one, so that a NewJob is never serialized as a payload.
    [OverloadResolutionPriority(1)]
    public void Then(string queue, NewJob job) => _run.Then(queue, job);

    /// <summary>
    /// Enqueues a follow-up job if this run succeeds. The payload is serialized as in
    /// <see cref="RaftQueueClient.EnqueueAsync{T}(string, T, EnqueueOptions?, CancellationToken)"/>.
    /// </summary>
    /// <exception cref="PermanentFailureException">The payload cannot be serialized.</exception>
    public void Then<T>(string queue, T payload, EnqueueOptions? options = null) =>
        _run.Then(queue, ToFollowUp(payload, options?.ForQueue(queue)));

    /// <summary>
    /// Enqueues a follow-up job if this run succeeds, in the queue that its type declares with <see cref="JobOptionsAttribute"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The type declares no queue, and the options name none.</exception>
    public void Then<T>(T payload, EnqueueOptions? options = null)
    {
        (string queue, NewJob job) = TypedJobs.Route(ToFollowUp(payload, options), JobTypes.TypeOf(payload));
        _run.Then(queue, job);
    }

    /// <inheritdoc cref="RunningJob.ThenIfDead"/>
    // Prefers this overload to the generic one, so that a NewJob is never serialized as a payload.
    [OverloadResolutionPriority(1)]
    public void ThenIfDead(string queue, NewJob job) => _run.ThenIfDead(queue, job);

    /// <inheritdoc cref="RunningJob.ThenIfDead"/>
    public void ThenIfDead<T>(string queue, T payload, EnqueueOptions? options = null) =>
        _run.ThenIfDead(queue, ToFollowUp(payload, options?.ForQueue(queue)));

    /// <inheritdoc cref="RunningJob.ThenIfDead"/>
    /// <exception cref="ArgumentException">The type declares no queue, and the options name none.</exception>
    public void ThenIfDead<T>(T payload, EnqueueOptions? options = null)
    {
        (string queue, NewJob job) = TypedJobs.Route(ToFollowUp(payload, options), JobTypes.TypeOf(payload));
        _run.ThenIfDead(queue, job);
    }

    /// <summary>
    /// Gets or sets what happens to the job when the handler returns. The default is success. Alternatives include
    /// <c>JobOutcome.Reschedule(TimeSpan.FromDays(1))</c> and <c>JobOutcome.Dead("Customer not found")</c>. To succeed with a
    /// result, implement <see cref="IJobHandler{TJob, TResult}"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">A step releases or reschedules the job, which fails permanently.</exception>
    public JobOutcome Outcome
    {
        get;
        set
        {
            if (value is JobOutcome.Return or JobOutcome.Repeat && _run.Resumable is { Scope.Key: not null, Outcome: null } run)
                throw run.RejectOutcomeInStep();
            (field, HasSetOutcome) = (value, true);
        }
    } = JobOutcome.Done();

    /// <summary>Distinguishes a reported success from a job that an ordered batch handler has not reached.</summary>
    internal bool HasSetOutcome { get; set; }

    private NewJob ToFollowUp<T>(T payload, EnqueueOptions? options)
    {
        try
        {
            return WorkerClient.ToJob(payload, options);
        }
        catch (Exception exception) when (payload is not NewJob)
        {
            throw new PermanentFailureException($"A follow-up job cannot be serialized. {exception.Message}", exception);
        }
    }
}
