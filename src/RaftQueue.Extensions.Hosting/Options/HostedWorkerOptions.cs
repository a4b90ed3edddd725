using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Configures the worker that all handlers of a queue share. Null leaves an option at its default.</summary>
/// <remarks>
/// The configuration section <c>RaftQueue:Workers:QUEUE</c> overrides <see cref="Concurrency"/>, <see cref="MaxPrefetch"/>,
/// <see cref="LeaseDuration"/>, <see cref="PullAhead"/> and <see cref="WorkerName"/>. The host fails to start with an
/// <see cref="Microsoft.Extensions.Options.OptionsValidationException"/> if a value is invalid, if the section names an unknown
/// queue or option, or if two handlers of a queue set different values.
/// </remarks>
public class HostedWorkerOptions
{
    /// <summary>The key of the client that leases the jobs, or null for the default client.</summary>
    public string? ClientName { get; set; }

    /// <inheritdoc cref="WorkerOptions.Concurrency"/>
    public int? Concurrency { get; set; }

    /// <inheritdoc cref="WorkerOptions.MaxPrefetch"/>
    public int? MaxPrefetch { get; set; }

    /// <inheritdoc cref="WorkerOptions.LeaseDuration"/>
    public TimeSpan? LeaseDuration { get; set; }

    /// <inheritdoc cref="WorkerOptions.PullAhead"/>
    public TimeSpan? PullAhead { get; set; }

    /// <inheritdoc cref="WorkerOptions.Name"/>
    public string? WorkerName { get; set; }

    /// <inheritdoc cref="WorkerOptions.OnFinished"/>
    public Action<RunningJob, JobOutcome, LeaseResult>? OnFinished { get; set; }

    /// <inheritdoc cref="WorkerOptions.OnError"/>
    public Action<RaftQueueException>? OnError { get; set; }

    /// <summary>Changes the worker's other options, for tests.</summary>
    internal Action<WorkerOptions>? Customize { get; set; }
}
