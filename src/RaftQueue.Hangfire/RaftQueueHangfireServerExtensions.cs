using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client.Workers;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Hangfire;
using static RaftQueue.Extensions.Hosting.OptionsReader<RaftQueue.Hangfire.RaftQueueHangfireServerOptions>;

namespace Hangfire;

/// <summary>
/// Extension methods that replace <c>AddHangfireServer</c>. Each call adds a server with its own queues and workers, which starts
/// after the application has started. The application fails to start if Hangfire's storage is not a
/// <see cref="RaftQueueStorage"/>.
/// </summary>
public static class RaftQueueHangfireServerExtensions
{
    private static readonly OptionsReader<RaftQueueHangfireServerOptions> Reader = new(
        "RaftQueue:Hangfire",
        new(StringComparer.Ordinal)
        {
            ["WorkerCount"] = Integer((options, value) => options.WorkerCount = value, min: 1),
            ["MaxPrefetch"] = Integer((options, value) => options.MaxPrefetch = value, min: 0),
            ["LeaseDuration"] = Duration((options, value) => options.LeaseDuration = value),
        }
    );

    /// <summary>
    /// Adds a server with the configured <see cref="RaftQueueHangfireServerOptions"/>. If the application has registered
    /// <see cref="BackgroundJobServerOptions"/>, those replace Hangfire's part of the options.
    /// </summary>
    public static IServiceCollection AddRaftQueueHangfireServer(this IServiceCollection services) =>
        Add(services, configure: null);

    /// <summary>Adds a server with custom options, such as its queues and worker count, which override configuration.</summary>
    public static IServiceCollection AddRaftQueueHangfireServer(
        this IServiceCollection services,
        Action<RaftQueueHangfireServerOptions> configure
    ) => Add(services, (_, options) => configure(options));

    /// <summary>Adds a server whose options depend on other services.</summary>
    public static IServiceCollection AddRaftQueueHangfireServer(
        this IServiceCollection services,
        Action<IServiceProvider, RaftQueueHangfireServerOptions> configure
    ) => Add(services, configure);

    private static IServiceCollection Add(
        IServiceCollection services,
        Action<IServiceProvider, RaftQueueHangfireServerOptions>? configure
    )
    {
        object key = new();
        services.AddLogging();
        services.TryAddSingleton<FailingQueues>();
        services.TryAddKeyedSingleton<FailingQueues>(KeyedService.AnyKey);
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ILoggerProvider, JobLoggerProvider>());
        services.AddKeyedSingleton(key, (provider, _) =>
        {
            // Resolving the storage runs the callback of AddHangfire, which also registers the filters and the activator.
            JobStorage current = provider.GetService<JobStorage>() ?? JobStorage.Current;
            BackgroundJobServerOptions? registered = configure is null ? provider.GetService<BackgroundJobServerOptions>() : null;
            var options = new RaftQueueHangfireServerOptions();
            Reader.Read(provider, options, name: null, allNames: [null]);
            configure?.Invoke(provider, options);
            options = registered as RaftQueueHangfireServerOptions ?? options;
            BackgroundJobServerOptions server = registered ?? options;
            var worker = new WorkerOptions
            {
                Queues = server.Queues,
                Concurrency = server.WorkerCount,
                LeaseDuration = options.LeaseDuration,
            };
            worker.MaxPrefetch = options.MaxPrefetch ?? worker.MaxPrefetch;
            ThrowIfAny(name: null, worker.FindErrors().Select(error => $"The Hangfire server: {error}"));
            return new HangfireServer(options.Storage ?? AsRaftQueue(current), server, provider) { WorkerOptions = worker };
        });
        // AddHostedService ignores a type that is already registered, so it would start only the first server.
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
