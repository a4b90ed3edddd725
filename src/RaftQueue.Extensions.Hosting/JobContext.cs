using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>An attempt at a job, for its handler.</summary>
public sealed class JobContext
{
    private readonly JobRun _run;

    internal JobContext(JobRun run, IServiceProvider services)
    {
        _run = run;
        Services = services;
    }

    /// <summary>The services that this job's handler is made of: a filter can set here what the handler takes.</summary>
    public IServiceProvider Services { get; }

    /// <summary>The whole job: id, tags, headers, earlier attempts.</summary>
    public Job Job => _run.Job;

    /// <summary>1 for the first attempt.</summary>
    public int Attempt => _run.Job.Attempt;

    /// <summary>Grows with every lease: pass it to systems that are to refuse a worker which is late.</summary>
    public long Fence => _run.Fence;

    /// <summary>
    /// Shown to whoever looks at the job, within about a second; at most 4 KiB. A job that ends sooner shows none: what a finished job has to tell
    /// is its result.
    /// </summary>
    public JsonText? Progress
    {
        get => _run.Progress;
        set => _run.Progress = value;
    }

    /// <summary>
    /// Returns the results of the job's dependencies in the order of <see cref="NewJob.DependsOn"/>; null for a dependency that failed
    /// or has no result, so read numbers as <c>int?</c>. <see cref="Job.Dependencies"/> has the state of each.
    /// </summary>
    /// <exception cref="JsonException">A result does not fit the type, or there is none and the type has no null.</exception>
    /// <exception cref="InvalidOperationException">
    /// The results exceed the 8 MiB that a lease carries. Read them with <see cref="RaftQueueClient.ListDependenciesAsync"/>.
    /// </exception>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public IReadOnlyList<T?> DependencyResults<T>(JsonSerializerOptions? json = null)
    {
        if (Job.Dependencies.Any(job => job.ResultOmitted))
        {
            throw new InvalidOperationException(
                "The results of the job's dependencies exceed 8 MiB. Read them with RaftQueueClient.ListDependenciesAsync.");
        }

        return [.. Job.Dependencies.Select(job => (job.Result ?? default).To<T>(json))];
    }

    /// <inheritdoc cref="JobRun.Then"/>
    [OverloadResolutionPriority(1)] // a NewJob is never a payload
    public void Then(string queue, NewJob job) => _run.Then(queue, job);

    /// <summary>The same for any object, as <see cref="RaftQueueClient.EnqueueAsync{T}(string, T, NewJob?, CancellationToken)"/> takes it.</summary>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public void Then<T>(string queue, T payload, NewJob? options = null) =>
        _run.Then(queue, Services.GetRequiredService<RaftQueueClient>().ToJob(payload, options));

    /// <inheritdoc cref="JobRun.ThenIfDead"/>
    [OverloadResolutionPriority(1)] // a NewJob is never a payload
    public void ThenIfDead(string queue, NewJob job) => _run.ThenIfDead(queue, job);

    /// <inheritdoc cref="JobRun.ThenIfDead"/>
    [RequiresUnreferencedCode(JsonText.NeedsReflection), RequiresDynamicCode(JsonText.NeedsReflection)]
    public void ThenIfDead<T>(string queue, T payload, NewJob? options = null) =>
        _run.ThenIfDead(queue, Services.GetRequiredService<RaftQueueClient>().ToJob(payload, options));

    /// <summary>
    /// What becomes of the job when the handler returns: done, unless this is set to, say, <c>JobOutcome.Again(TimeSpan.FromDays(1))</c>,
    /// <c>JobOutcome.Dead("there is no such customer")</c> or <c>JobOutcome.Done(result)</c>.
    /// </summary>
    public JobOutcome Outcome { get; set; } = JobOutcome.Done();
}
