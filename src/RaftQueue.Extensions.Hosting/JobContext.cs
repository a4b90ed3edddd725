using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>The context that a handler receives for one attempt of a job.</summary>
public sealed partial class JobContext
{
    private readonly RunningJob _run;
    private readonly string? _clientName;

    internal JobContext(RunningJob run, IServiceProvider services, string? clientName = null)
    {
        _clientName = clientName;
        _run = run;
        Services = services;
    }

    /// <summary>
    /// Gets the scoped services from which the handler is resolved. Middleware can use them to initialize the handler's
    /// dependencies.
    /// </summary>
    public IServiceProvider Services { get; }

    /// <summary>Gets the client that leased the job, which is a keyed client if the handler is bound to one.</summary>
    public RaftQueueClient Client => field ??= ClientRegistry.Resolve(Services, _clientName);

    /// <summary>Gets the full job, including its id, tags, headers and previous attempts.</summary>
    public JobInfo Job => _run.Job;

    internal RunningJob RunningJob => _run;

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

    /// <summary>
    /// Returns the results of the job's dependencies in the order of <see cref="NewJob.DependsOn"/>. The result is null for a
    /// dependency that failed or has no result, so read numbers as <c>int?</c>. <see cref="JobInfo.Dependencies"/> has the state
    /// of each.
    /// </summary>
    /// <exception cref="JsonException">
    /// A result is not compatible with the type, or is missing and the type is not nullable.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The results exceed the 8 MiB that a lease carries. Read them with <see cref="RaftQueueClient.ListDependenciesAsync"/>.
    /// </exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public IReadOnlyList<T?> GetDependencyResults<T>(JsonSerializerOptions? options = null) =>
        [.. GetDependencyResults().Select(result => result.To<T>(options))];

    /// <inheritdoc cref="GetDependencyResults{T}(JsonSerializerOptions?)"/>
    [OverloadResolutionPriority(-1)] // keeps a null argument unambiguous
    public IReadOnlyList<T?> GetDependencyResults<T>(JsonTypeInfo<T> jsonTypeInfo) =>
        [.. GetDependencyResults().Select(result => result.To(jsonTypeInfo))];

    private IEnumerable<JsonText> GetDependencyResults()
    {
        if (Job.Dependencies.Any(job => job.ResultOmitted))
        {
            throw new InvalidOperationException(
                "The results of the job's dependencies exceed 8 MiB. Read them with RaftQueueClient.ListDependenciesAsync."
            );
        }

        return Job.Dependencies.Select(job => job.Result ?? default);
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
        _run.Then(queue, ToFollowUp(payload, options));

    /// <summary>
    /// Enqueues a follow-up job if this run succeeds, in the queue that its type declares with <see cref="JobOptionsAttribute"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The type declares no queue, and <see cref="EnqueueOptions.Queue"/> is not set.</exception>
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
        _run.ThenIfDead(queue, ToFollowUp(payload, options));

    /// <inheritdoc cref="RunningJob.ThenIfDead"/>
    /// <exception cref="ArgumentException">The type declares no queue, and <see cref="EnqueueOptions.Queue"/> is not set.</exception>
    public void ThenIfDead<T>(T payload, EnqueueOptions? options = null)
    {
        (string queue, NewJob job) = TypedJobs.Route(ToFollowUp(payload, options), JobTypes.TypeOf(payload));
        _run.ThenIfDead(queue, job);
    }

    /// <summary>
    /// Gets or sets what happens to the job when the handler returns. The default is success. Alternatives include
    /// <c>JobOutcome.Reschedule(TimeSpan.FromDays(1))</c>, <c>JobOutcome.Dead("Customer not found")</c> and
    /// <c>JobOutcome.Done(result)</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException">A step releases or reschedules the job, which fails permanently.</exception>
    public JobOutcome Outcome
    {
        get;
        set =>
            field =
                value is JobOutcome.Return or JobOutcome.Repeat && _run.Resumable is { Scope.Key: not null, Outcome: null } run
                    ? throw run.RejectOutcomeInStep()
                    : value;
    } = JobOutcome.Done();

    private NewJob ToFollowUp<T>(T payload, EnqueueOptions? options)
    {
        RaftQueueClient client = Client;
        try
        {
            return client.ToJob(payload, options);
        }
        catch (Exception exception) when (payload is not NewJob)
        {
            throw new PermanentFailureException($"A follow-up job cannot be serialized. {exception.Message}", exception);
        }
    }
}
