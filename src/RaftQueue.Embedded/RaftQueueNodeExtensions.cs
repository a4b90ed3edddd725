using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;
using RaftQueue.Embedded;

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
    /// The node starts with the host or the client's first request, and stops after all other hosted services. It throws an
    /// <see cref="InvalidOperationException"/> if the directory is in use, corrupt, without space, or relative outside the
    /// Development environment, or if a cluster is configured while the directory still has data. If the disk fails later, the
    /// application stops with the exit code 1.
    /// </remarks>
    /// <param name="builder">The application's builder.</param>
    /// <param name="directory">The data directory, unless <c>RaftQueue:Node:DataDirectory</c> is configured.</param>
    /// <param name="configure">Overrides the options of the configuration section <c>RaftQueue:Node</c>.</param>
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
        builder.Services.AddRaftQueueNode(directory, configure, configureClient);
        return builder;
    }
}
