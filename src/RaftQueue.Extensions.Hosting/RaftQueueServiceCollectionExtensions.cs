using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the RaftQueue client, job handlers and health check.</summary>
public static class RaftQueueServiceCollectionExtensions
{
    /// <summary>
    /// Registers a <see cref="RaftQueueClient"/> for the given nodes:
    /// <c>builder.Services.AddRaftQueue("http://127.0.0.1:8001")</c>.
    /// </summary>
    /// <exception cref="InvalidOperationException">A client is already registered.</exception>
    public static IServiceCollection AddRaftQueue(this IServiceCollection services, params string[] servers) =>
        services.AddRaftQueue(_ => new RaftQueueClientOptions { Servers = [.. servers.Select(server => new Uri(server))] });

    /// <summary>Registers a <see cref="RaftQueueClient"/> with custom options.</summary>
    /// <exception cref="InvalidOperationException">A client is already registered.</exception>
    public static IServiceCollection AddRaftQueue(
        this IServiceCollection services,
        Func<IServiceProvider, RaftQueueClientOptions> options
    ) => ClientRegistry.Add(services, clientName: null, options);

    /// <summary>
    /// Registers <typeparamref name="THandler"/> to process the jobs of a queue, by default ten at a time. A queue can have
    /// handlers for several job types, which share one worker. Jobs without a matching handler are released for other workers,
    /// such as a newer version of the application.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="queue">The queue name. The default is the queue that <typeparamref name="TJob"/> declares.</param>
    /// <param name="configure">Customizes the queue's worker: <c>worker => worker with { Concurrency = 50 }</c>.</param>
    /// <param name="types">
    /// The <see cref="JobInfo.Type"/> values that the handler accepts. The default is the name of <typeparamref name="TJob"/>
    /// (see <see cref="JobTypes.NameOf"/>) and of the derived types that it lists with <c>[JsonDerivedType]</c>. If the type has
    /// no name, like <c>string</c> or <c>JsonElement</c>, a queue's only handler accepts all types. A job without a type goes to
    /// the queue's only handler. If two handlers of a queue claim the same type, the host fails to start with an
    /// <see cref="InvalidOperationException"/>.
    /// </param>
    /// <param name="clientName">The name of the keyed client that leases the jobs, or null for the default client.</param>
    /// <exception cref="ArgumentException">The queue name is invalid, or there is none.</exception>
    public static IServiceCollection AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(
        this IServiceCollection services,
        string? queue = null,
        Func<WorkerOptions, WorkerOptions>? configure = null,
        IReadOnlyList<string>? types = null,
        string? clientName = null
    )
        where THandler : class, IJobHandler<TJob>
    {
        JobHandlers.Registration registration = Describe<TJob>(queue, configure, types, static (context, cancellationToken) =>
        {
            TJob job = context.WorkerClient.ReadPayload<TJob>(context.Job);
            return context.Services.GetRequiredService<THandler>().HandleAsync(job, context, cancellationToken);
        });
        return services.AddHandler<THandler>(registration with { ClientName = clientName });
    }

    /// <summary>
    /// Registers <typeparamref name="THandler"/> to process the jobs of a queue in batches. The concurrency of the queue's worker
    /// counts jobs, and defaults to the size of a batch if that is more than ten. Middleware runs for each job, around its wait
    /// for the batch, so ambient state that it sets does not reach the handler.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="queue">The queue name. The default is the queue that <typeparamref name="TJob"/> declares.</param>
    /// <param name="batchOptions">The size of a batch and the wait for it. The default is 100 jobs and one second.</param>
    /// <param name="configure">
    /// Customizes the queue's worker. If the concurrency is less than the size of a batch, the host fails to start.
    /// </param>
    /// <param name="types">The job types that the handler accepts, as for <see cref="AddJobHandler"/>.</param>
    /// <param name="clientName">The name of the keyed client that leases the jobs, or null for the default client.</param>
    /// <exception cref="ArgumentException">The queue name is invalid, or there is none.</exception>
    public static IServiceCollection AddBatchJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(
        this IServiceCollection services,
        string? queue = null,
        BatchHandlerOptions? batchOptions = null,
        Func<WorkerOptions, WorkerOptions>? configure = null,
        IReadOnlyList<string>? types = null,
        string? clientName = null
    )
        where THandler : class, IBatchJobHandler<TJob>
    {
        batchOptions ??= new BatchHandlerOptions();
        object key = new();
        JobHandlers.Registration registration = Describe<TJob>(queue, configure, types, (context, cancellationToken) =>
        {
            var job = new BatchJob<TJob>(context.WorkerClient.ReadPayload<TJob>(context.Job), context, cancellationToken);
            return context
                .Services.GetRequiredKeyedService<JobBatcher<BatchJob<TJob>>>(key)
                .RunAsync(job, context.RunningJob, cancellationToken);
        });
        services.AddKeyedSingleton(key, (root, _) => new JobBatcher<BatchJob<TJob>>(
                batchOptions,
                async (jobs, cancellationToken) =>
                {
                    await using AsyncServiceScope scope = root.CreateAsyncScope();
                    await scope
                        .ServiceProvider.GetRequiredService<THandler>()
                        .HandleAsync(jobs, cancellationToken)
                        .ConfigureAwait(false);
                },
                job => job.DiscardOutcome()
            ));
        return services.AddHandler<THandler>(registration with { ClientName = clientName, BatchSize = batchOptions.MaxSize });
    }

    /// <summary>
    /// Registers every class of an assembly that implements <see cref="IJobHandler{TJob}"/> or
    /// <see cref="IBatchJobHandler{TJob}"/>, except abstract and open generic classes:
    /// <c>services.AddJobHandlers(typeof(Program).Assembly)</c>. If a handler is also registered individually for a payload type,
    /// only that registration applies.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="assembly">The assembly to search, including its non-public classes.</param>
    /// <param name="defaultQueue">The queue of the handlers whose payload type declares none.</param>
    /// <param name="configure">Customizes the worker of each queue, before the individual registrations do.</param>
    /// <param name="clientName">The name of the keyed client that leases the jobs, or null for the default client.</param>
    /// <exception cref="ArgumentException">The assembly has no handlers, or a handler has no valid queue.</exception>
    [RequiresUnreferencedCode(HandlerScanner.NeedsReflection), RequiresDynamicCode(HandlerScanner.NeedsReflection)]
    public static IServiceCollection AddJobHandlers(
        this IServiceCollection services,
        Assembly assembly,
        string? defaultQueue = null,
        Func<WorkerOptions, WorkerOptions>? configure = null,
        string? clientName = null
    )
    {
        ArgumentNullException.ThrowIfNull(assembly);
        HandlerScanner.Add(services, assembly, defaultQueue, configure, clientName);
        return services;
    }

    /// <summary>
    /// Adds a health check that verifies that the cluster is reachable and has a leader, and that the application's workers can
    /// lease jobs.
    /// </summary>
    /// <param name="builder">The application's health checks.</param>
    /// <param name="name">The check's name. The default is <c>raftqueue</c>, or <c>raftqueue_KEY</c> for a keyed client.</param>
    /// <param name="failureStatus">The status to report on failure. The default is unhealthy.</param>
    /// <param name="clientName">The name of a keyed client, or null for the default client.</param>
    public static IHealthChecksBuilder AddRaftQueue(
        this IHealthChecksBuilder builder,
        string? name = null,
        HealthStatus? failureStatus = null,
        string? clientName = null
    ) =>
        builder.Add(
            ClusterHealthCheck.Registration(name ?? ClusterHealthCheck.DefaultName(clientName), clientName, failureStatus)
        );

    private static JobHandlers.Registration Describe<TJob>(
        string? queue,
        Func<WorkerOptions, WorkerOptions>? configure,
        IReadOnlyList<string>? types,
        Func<JobContext, CancellationToken, Task> handle
    )
    {
        queue = QueueNames.Check(queue ?? TypedJobs.QueueOf(typeof(TJob)) ?? throw TypedJobs.NoQueue(typeof(TJob)));
        IReadOnlyList<string> derivedTypes = types is null ? [.. JobTypes.DerivedTypesOf(typeof(TJob)).Keys] : [];
        types ??= JobTypes.NameOf(typeof(TJob)) is { } name ? [name] : [];
        return new JobHandlers.Registration(queue, types, configure, handle)
        {
            Payload = typeof(TJob),
            DerivedTypes = derivedTypes,
        };
    }

    private static IServiceCollection AddHandler<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this IServiceCollection services, JobHandlers.Registration registration)
        where THandler : class
    {
        services.TryAddScoped<THandler>();
        services.AddSingleton(registration with { Handler = typeof(THandler) });
        services.TryAddKeyedSingleton<FailingQueues>(registration.ClientName);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, JobLoggerProvider>());
        services.AddHostedService<JobWorkers>();
        return services;
    }
}
