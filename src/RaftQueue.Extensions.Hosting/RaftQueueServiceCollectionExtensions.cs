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

    /// <summary>Registers a <see cref="RaftQueueClient"/> with custom options, and ignores configuration.</summary>
    /// <remarks>If an option is invalid, the host fails to start with an <see cref="ArgumentException"/>.</remarks>
    /// <exception cref="InvalidOperationException">A client is already registered.</exception>
    public static IServiceCollection AddRaftQueue(
        this IServiceCollection services,
        Func<IServiceProvider, RaftQueueClientOptions> options
    )
    {
        // Creating the client validates its options.
        services
            .AddOptions<StartupCheck>()
            .Configure<IServiceProvider>(
                (_, provider) =>
                {
                    if (!ClientRegistry.IsReplaced(provider))
                        provider.GetService<RaftQueueClient>();
                }
            )
            .ValidateOnStart();
        return ClientRegistry.Add(services, clientName: null, options);
    }

    /// <summary>
    /// Registers <typeparamref name="THandler"/> to process the jobs of a queue, by default ten at a time. A queue can have
    /// handlers for several job types, which share one worker. Jobs without a matching handler are released for other workers,
    /// such as a newer version of the application.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="configure">Sets the options: <c>options => options.Concurrency = 50</c>. It is called immediately.</param>
    /// <exception cref="ArgumentException">The queue name is invalid, or there is none.</exception>
    public static IServiceCollection AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this IServiceCollection services, string queue, Action<JobHandlerOptions>? configure = null)
        where THandler : class, IJobHandler<TJob>
    {
        JobHandlerOptions options = Configured(configure);
        JobHandlers.Registration registration = Describe<TJob>(queue, options, static (context, cancellationToken) =>
        {
            TJob job = context.WorkerClient.ReadPayload<TJob>(context.Job);
            return context.Services.GetRequiredService<THandler>().HandleAsync(job, context, cancellationToken);
        });
        return services.AddHandler<THandler>(registration);
    }

    /// <summary>Registers a handler for the queue that its payload declares with <see cref="JobOptionsAttribute"/>.</summary>
    /// <inheritdoc cref="AddJobHandler{TJob, THandler}(IServiceCollection, string, Action{JobHandlerOptions}?)"/>
    public static IServiceCollection AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this IServiceCollection services, Action<JobHandlerOptions>? configure = null)
        where THandler : class, IJobHandler<TJob> => services.AddJobHandler<TJob, THandler>(QueueOf<TJob>(), configure);

    /// <summary>
    /// Registers <typeparamref name="THandler"/> to process the jobs of a queue in batches. The concurrency of the queue's worker
    /// counts jobs, and defaults to the size of a batch if that is more than ten. Middleware runs for each job, around its wait
    /// for the batch, so ambient state that it sets does not reach the handler.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="queue">The queue name.</param>
    /// <param name="configure">Sets the options: <c>options => options.Batch.MaxSize = 500</c>. It is called immediately.</param>
    /// <exception cref="ArgumentException">The queue name is invalid, or there is none.</exception>
    public static IServiceCollection AddBatchJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this IServiceCollection services, string queue, Action<BatchJobHandlerOptions>? configure = null)
        where THandler : class, IBatchJobHandler<TJob>
    {
        BatchJobHandlerOptions options = Configured(configure);
        BatchHandlerOptions batchOptions = options.Batch with { };
        object key = new();
        JobHandlers.Registration registration = Describe<TJob>(queue, options, (context, cancellationToken) =>
        {
            var job = new BatchJob<TJob>(context.WorkerClient.ReadPayload<TJob>(context.Job), context, cancellationToken);
            return context
                .Services.GetRequiredKeyedService<JobBatcher<BatchJob<TJob>>>(key)
                .RunAsync(job, context.RunningJob, cancellationToken);
        });
        services.AddKeyedSingleton(key, (root, _) =>
            new JobBatcher<BatchJob<TJob>>(batchOptions, async (jobs, cancellationToken) =>
            {
                await using AsyncServiceScope scope = root.CreateAsyncScope();
                await scope
                    .ServiceProvider.GetRequiredService<THandler>()
                    .HandleAsync(jobs, cancellationToken)
                    .ConfigureAwait(false);
            })
        );
        return services.AddHandler<THandler>(
            registration with
            {
                IsBatch = true,
                IsOrdered = batchOptions.Ordered,
                BatchSize = batchOptions.MaxSize,
            }
        );
    }

    /// <summary>Registers a handler for the queue that its payload declares with <see cref="JobOptionsAttribute"/>.</summary>
    /// <inheritdoc cref="AddBatchJobHandler{TJob, THandler}(IServiceCollection, string, Action{BatchJobHandlerOptions}?)"/>
    public static IServiceCollection AddBatchJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(this IServiceCollection services, Action<BatchJobHandlerOptions>? configure = null)
        where THandler : class, IBatchJobHandler<TJob> => services.AddBatchJobHandler<TJob, THandler>(QueueOf<TJob>(), configure);

    /// <summary>
    /// Registers every class of an assembly that implements <see cref="IJobHandler{TJob}"/> or
    /// <see cref="IBatchJobHandler{TJob}"/>, except abstract and open generic classes:
    /// <c>services.AddJobHandlers(typeof(Program).Assembly)</c>. If a handler is also registered individually for a payload type,
    /// only that registration applies.
    /// </summary>
    /// <param name="services">The service collection, in which a client must also be registered.</param>
    /// <param name="assembly">The assembly to search, including its non-public classes.</param>
    /// <param name="defaultQueue">The queue of the handlers whose payload type declares none.</param>
    /// <param name="configure">Sets the options of every queue. Individual registrations override them.</param>
    /// <exception cref="ArgumentException">The assembly has no handlers, or a handler has no valid queue.</exception>
    [RequiresUnreferencedCode(HandlerScanner.NeedsReflection), RequiresDynamicCode(HandlerScanner.NeedsReflection)]
    public static IServiceCollection AddJobHandlers(
        this IServiceCollection services,
        Assembly assembly,
        string? defaultQueue,
        Action<HostedWorkerOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(assembly);
        HandlerScanner.Add(services, assembly, defaultQueue, Configured(configure));
        return services;
    }

    /// <inheritdoc cref="AddJobHandlers(IServiceCollection, Assembly, string?, Action{HostedWorkerOptions}?)"/>
    [RequiresUnreferencedCode(HandlerScanner.NeedsReflection), RequiresDynamicCode(HandlerScanner.NeedsReflection)]
    public static IServiceCollection AddJobHandlers(
        this IServiceCollection services,
        Assembly assembly,
        Action<HostedWorkerOptions>? configure = null
    ) => services.AddJobHandlers(assembly, defaultQueue: null, configure);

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

    private static TOptions Configured<TOptions>(Action<TOptions>? configure)
        where TOptions : new()
    {
        var options = new TOptions();
        configure?.Invoke(options);
        return options;
    }

    private static string QueueOf<TJob>() => TypedJobs.QueueOf(typeof(TJob)) ?? throw TypedJobs.NoQueue(typeof(TJob));

    private static JobHandlers.Registration Describe<TJob>(
        string queue,
        JobHandlerOptions options,
        Func<JobContext, CancellationToken, Task> handle
    )
    {
        IReadOnlyList<string>? types = options.Types;
        IReadOnlyList<string> derivedTypes = types is null ? [.. JobTypes.DerivedTypesOf(typeof(TJob)).Keys] : [];
        types ??= JobTypes.NameOf(typeof(TJob)) is { } name ? [name] : [];
        return new JobHandlers.Registration(QueueNames.Check(queue), types, options, handle)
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
        MiddlewarePipeline.AddTo(services);
        services.TryAddScoped<THandler>();
        services.AddSingleton(registration with { Handler = typeof(THandler) });
        services.TryAddKeyedSingleton<FailingQueues>(registration.ClientName);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, JobLoggerProvider>());
        services.AddHostedService<JobWorkers>();
        return services;
    }

    private sealed class StartupCheck;
}
