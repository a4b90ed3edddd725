using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>The context that a handler receives for one attempt of a job.</summary>
public sealed class JobContext
{
    private readonly JobRun _run;

    internal JobContext(JobRun run, IServiceProvider services)
    {
        _run = run;
        Services = services;
    }

    /// <summary>
    /// Gets the scoped services from which the handler is resolved. A filter can use them to initialize the handler's
    /// dependencies.
    /// </summary>
    public IServiceProvider Services { get; }

    /// <summary>Gets the full job, including its id, tags, headers and previous attempts.</summary>
    public Job Job => _run.Job;

    /// <summary>Gets the attempt number, starting at 1.</summary>
    public int Attempt => _run.Job.Attempt;

    /// <summary>
    /// Gets the fencing token, which increases with every lease. Pass it to downstream systems that must reject a worker whose
    /// lease has expired.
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
    /// dependency that failed or has no result, so read numbers as <c>int?</c>. <see cref="Job.Dependencies"/> has the state of
    /// each.
    /// </summary>
    /// <exception cref="JsonException">
    /// A result is not compatible with the type, or is missing and the type is not nullable.
    /// </exception>
    /// <exception cref="InvalidOperationException">
    /// The results exceed the 8 MiB that a lease carries. Read them with <see cref="RaftQueueClient.ListDependenciesAsync"/>.
    /// </exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public IReadOnlyList<T?> GetDependencyResults<T>(JsonSerializerOptions? options = null)
    {
        if (Job.Dependencies.Any(job => job.ResultOmitted))
        {
            throw new InvalidOperationException(
                "The results of the job's dependencies exceed 8 MiB. Read them with RaftQueueClient.ListDependenciesAsync."
            );
        }

        return [.. Job.Dependencies.Select(job => (job.Result ?? default).To<T>(options))];
    }

    /// <inheritdoc cref="JobRun.Then"/>
    // Prefers this overload to the generic one, so that a NewJob is never serialized as a payload.
    [OverloadResolutionPriority(1)]
    public void Then(string queue, NewJob job) => _run.Then(queue, job);

    /// <summary>
    /// Enqueues a follow-up job if this run succeeds. The payload is serialized as in
    /// <see cref="RaftQueueClient.EnqueueAsync{T}(string, T, NewJob?, CancellationToken)"/>.
    /// </summary>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public void Then<T>(string queue, T payload, NewJob? options = null) =>
        _run.Then(queue, Services.GetRequiredService<RaftQueueClient>().ToJob(payload, options));

    /// <inheritdoc cref="JobRun.ThenIfDead"/>
    // Prefers this overload to the generic one, so that a NewJob is never serialized as a payload.
    [OverloadResolutionPriority(1)]
    public void ThenIfDead(string queue, NewJob job) => _run.ThenIfDead(queue, job);

    /// <inheritdoc cref="JobRun.ThenIfDead"/>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public void ThenIfDead<T>(string queue, T payload, NewJob? options = null) =>
        _run.ThenIfDead(queue, Services.GetRequiredService<RaftQueueClient>().ToJob(payload, options));

    /// <summary>
    /// Gets or sets what happens to the job when the handler returns. The default is success. Alternatives include
    /// <c>JobOutcome.Reschedule(TimeSpan.FromDays(1))</c>, <c>JobOutcome.Dead("Customer not found")</c> and
    /// <c>JobOutcome.Done(result)</c>.
    /// </summary>
    public JobOutcome Outcome { get; set; } = JobOutcome.Done();
}
