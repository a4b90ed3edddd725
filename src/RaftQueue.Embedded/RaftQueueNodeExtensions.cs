using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Embedded;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Server.Hosting;

namespace Microsoft.Extensions.Hosting;

/// <summary>Provides the extension method that runs a node inside the application.</summary>
public static class RaftQueueNodeExtensions
{
    /// <summary>
    /// Runs one durable node in this process, and registers its client as <c>AddRaftQueueClient</c> does. The node is not
    /// replicated, so its jobs are as safe as its disk. If the connection string <c>raftqueue</c> is set, the client uses that
    /// cluster and no node runs.
    /// </summary>
    /// <remarks>
    /// The node starts with the host, or earlier if the client is resolved, and stops after all other hosted services. The start
    /// throws an <see cref="InvalidOperationException"/> if the directory is in use, corrupt or without space, or if a cluster is
    /// configured while the directory still has data. If the disk fails later, the application stops with the exit code 1.
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <param name="directory">The data directory, which is created if needed. It is relative to the content root.</param>
    /// <param name="configure">Changes the node's options.</param>
    /// <param name="configureClient">Changes the client's settings, both for the node and for a cluster.</param>
    /// <exception cref="InvalidOperationException">A client is already registered.</exception>
    public static IHostApplicationBuilder AddRaftQueueNode(
        this IHostApplicationBuilder builder,
        string directory,
        Action<RaftQueueNodeOptions>? configure = null,
        Action<RaftQueueClientOptions>? configureClient = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(directory);
        var options = new RaftQueueNodeOptions();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MemoryBudgetMiB, MemoryBudget.MinMiB);
        if (options.MaxStateMiB is { } maxStateMiB)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(maxStateMiB, StateLimit.MinMiB);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(maxStateMiB, StateLimit.MaxMiB);
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(options.LockTimeout, TimeSpan.Zero);
        string path = Path.GetFullPath(directory, builder.Environment.ContentRootPath);

        IServiceCollection services = builder.AddRaftQueueClient(options.ConnectionName, configureClient).Services;
        services.AddSingleton(provider => ActivatorUtilities.CreateInstance<NodeLifetime>(provider, path, options));
        // Services stop in reverse order, and any of them may use the client until it has stopped.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(provider => provider.GetRequiredService<NodeLifetime>()));
        services.AddHealthChecks().AddCheck<NodeLifetime>("raftqueue_node");
        services
            .AddOptions<RaftQueueClientOptions>()
            .PostConfigure<IServiceProvider>(
                (settings, provider) =>
                {
                    if (!ClientRegistry.IsReplaced(provider))
                        provider.GetRequiredService<NodeLifetime>().Connect(settings);
                }
            );
        return builder;
    }
}
