using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the RaftQueue client, job handlers and health check.</summary>
public static partial class RaftQueueServiceCollectionExtensions
{
    private const string NeedsReflection = "Payloads are deserialized using reflection.";

    /// <summary>
    /// Registers a <see cref="RaftQueueClient"/> for the given nodes:
    /// <c>builder.Services.AddRaftQueue("http://127.0.0.1:8001")</c>.
    /// </summary>
    public static IServiceCollection AddRaftQueue(this IServiceCollection services, params string[] servers) =>
        services.AddRaftQueue(_ => new RaftQueueClientOptions { Servers = [.. servers.Select(server => new Uri(server))] });

    /// <summary>Registers a <see cref="RaftQueueClient"/> with custom options.</summary>
    public static IServiceCollection AddRaftQueue(
        this IServiceCollection services,
        Func<IServiceProvider, RaftQueueClientOptions> options
    )
    {
        services.AddLogging();
        services.TryAddSingleton(provider =>
        {
            ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue");
            var recent = new RecentMessages();
            return new RaftQueueClient(
                options(provider) with
                {
                    OnNoResponse = error =>
                    {
                        string message = error?.Message ?? "the request is still waiting for a response";
                        if (recent.ShouldLog(message))
                            logger.LogWarning("No node in the cluster has responded yet; still trying: {Error}", message);
                    },
                    EnqueueFilter = JobHandlers.CreateEnqueueFilter(provider),
                }
            );
        });
        return services;
    }

    /// <summary>
    /// Registers <typeparamref name="THandler"/> to process the jobs of a queue, by default ten at a time. A queue can have
    /// handlers for several job types, which share one worker. Jobs without a matching handler are released for other workers,
    /// such as a newer version of the application.
    /// </summary>
    /// <param name="services">
    /// The service collection. <see cref="AddRaftQueue(IServiceCollection, string[])"/> must also be called on it.
    /// </param>
    /// <param name="queue">The queue name.</param>
    /// <param name="configure">Customizes the queue's worker: <c>worker => worker with { Concurrency = 50 }</c>.</param>
    /// <param name="types">
    /// The <see cref="Job.Type"/> values that the handler accepts. The default is the name of <typeparamref name="TJob"/> (see
    /// <see cref="JobTypes.NameOf"/>) and of the derived types that it lists with <c>[JsonDerivedType]</c>. If the type has no
    /// name, like <c>string</c> or <c>JsonElement</c>, a queue's only handler accepts all types. A job without a type goes to the
    /// queue's only handler. If two handlers of a queue claim the same type, the host fails to start with an
    /// <see cref="InvalidOperationException"/>.
    /// </param>
    /// <exception cref="ArgumentException">The queue name is invalid.</exception>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static IServiceCollection AddJobHandler<
        TJob,
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] THandler
    >(
        this IServiceCollection services,
        string queue,
        Func<WorkerOptions, WorkerOptions>? configure = null,
        IReadOnlyList<string>? types = null
    )
        where THandler : class, IJobHandler<TJob>
    {
        if (!QueueName().IsMatch(queue))
            throw new ArgumentException(
                $"\"{queue}\" is not a valid queue name. Use 1 to 128 letters, digits and . _ : -",
                nameof(queue)
            );
        services.TryAddScoped<THandler>();
        IReadOnlyList<string> derivedTypes = types is null ? [.. JobTypes.DerivedTypesOf(typeof(TJob)).Keys] : [];
        types ??= JobTypes.NameOf(typeof(TJob)) is { } name ? [name] : [];
        services.AddSingleton(new JobHandlers.Registration(queue, types, configure, static (context, cancellationToken) =>
            {
                TJob job = context.Services.GetRequiredService<RaftQueueClient>().ReadPayload<TJob>(context.Job);
                return context.Services.GetRequiredService<THandler>().HandleAsync(job, context, cancellationToken);
            }) { Handler = typeof(THandler), DerivedTypes = derivedTypes });
        services.TryAddSingleton<FailingQueues>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, JobLoggerProvider>());
        services.AddHostedService<JobWorkers>();
        return services;
    }

    /// <summary>
    /// Adds a health check that verifies that the cluster is reachable and has a leader, and that the application's workers can
    /// lease jobs.
    /// </summary>
    public static IHealthChecksBuilder AddRaftQueue(
        this IHealthChecksBuilder builder,
        string name = "raftqueue",
        HealthStatus? failureStatus = null
    )
    {
        builder.Services.TryAddSingleton<FailingQueues>();
        return builder.AddCheck<ClusterHealthCheck>(name, failureStatus);
    }

    [GeneratedRegex(@"^[A-Za-z0-9._:-]{1,128}\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex QueueName();
}
