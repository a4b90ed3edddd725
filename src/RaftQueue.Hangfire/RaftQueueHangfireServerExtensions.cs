using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client.Workers;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Hangfire;

namespace Hangfire;

/// <summary>
/// Extension methods that replace <c>AddHangfireServer</c>. Each call adds a server with its own queues and workers, which starts
/// after the application has started. The application fails to start if Hangfire's storage is not a
/// <see cref="RaftQueueStorage"/>.
/// </summary>
public static class RaftQueueHangfireServerExtensions
{
    /// <summary>Adds a server with the registered <see cref="BackgroundJobServerOptions"/>, or with the defaults.</summary>
    /// <param name="lease">
    /// How long a job stays leased if its server crashes, from 100 ms to 12 hours. The default is the queue's setting.
    /// </param>
    /// <param name="maxPrefetch">See <see cref="WorkerOptions.MaxPrefetch"/>. 0 turns prefetching off.</param>
    public static IServiceCollection AddRaftQueueHangfireServer(
        this IServiceCollection services,
        TimeSpan? lease = null,
        int? maxPrefetch = null
    ) => Add(services, provider => provider.GetService<BackgroundJobServerOptions>() ?? new(), storage: null, lease, maxPrefetch);

    /// <summary>Adds a server with custom options, such as its queues and worker count.</summary>
    /// <param name="lease">
    /// How long a job stays leased if its server crashes, from 100 ms to 12 hours. The default is the queue's setting.
    /// </param>
    /// <param name="maxPrefetch">See <see cref="WorkerOptions.MaxPrefetch"/>. 0 turns prefetching off.</param>
    public static IServiceCollection AddRaftQueueHangfireServer(
        this IServiceCollection services,
        Action<BackgroundJobServerOptions> configure,
        TimeSpan? lease = null,
        int? maxPrefetch = null
    ) => services.AddRaftQueueHangfireServer((_, options) => configure(options), lease: lease, maxPrefetch: maxPrefetch);

    /// <summary>Adds a server whose options depend on other services.</summary>
    /// <param name="storage">The storage whose jobs the server runs, or null for the one that <c>AddHangfire</c> sets.</param>
    /// <param name="lease">
    /// How long a job stays leased if its server crashes, from 100 ms to 12 hours. The default is the queue's setting.
    /// </param>
    /// <param name="maxPrefetch">See <see cref="WorkerOptions.MaxPrefetch"/>. 0 turns prefetching off.</param>
    public static IServiceCollection AddRaftQueueHangfireServer(
        this IServiceCollection services,
        Action<IServiceProvider, BackgroundJobServerOptions> configure,
        RaftQueueStorage? storage = null,
        TimeSpan? lease = null,
        int? maxPrefetch = null
    )
    {
        return Add(services, CreateOptions, storage, lease, maxPrefetch);

        BackgroundJobServerOptions CreateOptions(IServiceProvider provider)
        {
            var options = new BackgroundJobServerOptions();
            configure(provider, options);
            return options;
        }
    }

    private static IServiceCollection Add(
        IServiceCollection services,
        Func<IServiceProvider, BackgroundJobServerOptions> options,
        RaftQueueStorage? storage,
        TimeSpan? lease,
        int? maxPrefetch
    )
    {
        if (lease < TimeSpan.FromMilliseconds(100) || lease > TimeSpan.FromHours(12))
            throw new ArgumentOutOfRangeException(nameof(lease), lease, "A lease must last from 100 ms to 12 hours.");
        ArgumentOutOfRangeException.ThrowIfNegative(maxPrefetch ?? 0, nameof(maxPrefetch));
        object key = new();
        services.AddLogging();
        services.TryAddSingleton<FailingQueues>();
        services.TryAddKeyedSingleton<FailingQueues>(KeyedService.AnyKey);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, JobLoggerProvider>());
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            // Resolving the storage runs the callback of AddHangfire, which also registers the filters and the activator.
            JobStorage current = provider.GetService<JobStorage>() ?? JobStorage.Current;
            return new HangfireServer(storage ?? AsRaftQueue(current), options(provider), provider)
            {
                Lease = lease,
                MaxPrefetch = maxPrefetch,
            };
        });
        services.AddSingleton<IHostedService>(provider => provider.GetRequiredKeyedService<HangfireServer>(key));
        services.AddSingleton<IFrameworkWorker>(provider => provider.GetRequiredKeyedService<HangfireServer>(key));
        return services;
    }

    private static RaftQueueStorage AsRaftQueue(JobStorage storage) =>
        storage as RaftQueueStorage
        ?? throw new InvalidOperationException(
            $"AddRaftQueueHangfireServer cannot run the jobs of {storage.GetType().Name}. "
                + "Call UseRaftQueueStorage in AddHangfire."
        );
}
