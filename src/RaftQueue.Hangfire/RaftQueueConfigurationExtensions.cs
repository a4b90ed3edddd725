using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Hangfire;

namespace Hangfire;

/// <summary>Extension methods that make RaftQueue the storage of Hangfire's clients and recurring job managers.</summary>
public static class RaftQueueConfigurationExtensions
{
    /// <summary>
    /// Stores jobs in the cluster with these nodes: <c>config.UseRaftQueueStorage("http://127.0.0.1:8001")</c>.
    /// </summary>
    public static IGlobalConfiguration<RaftQueueStorage> UseRaftQueueStorage(
        this IGlobalConfiguration configuration,
        params string[] servers
    ) => configuration.UseRaftQueueStorage(new RaftQueueClientOptions { Servers = [.. servers.Select(each => new Uri(each))] });

    /// <summary>Stores jobs in a cluster that needs more than addresses, such as a token.</summary>
    public static IGlobalConfiguration<RaftQueueStorage> UseRaftQueueStorage(
        this IGlobalConfiguration configuration,
        RaftQueueClientOptions options
    ) => configuration.UseStorage(new RaftQueueStorage(new RaftQueueClient(options)));

    /// <summary>
    /// Stores jobs through the <see cref="RaftQueueClient"/> that is registered in the container:
    /// <c>services.AddHangfire((provider, config) => config.UseRaftQueueStorage(provider))</c>.
    /// </summary>
    /// <param name="name">The key of a keyed client, or null for the default client.</param>
    /// <exception cref="InvalidOperationException">No client is registered.</exception>
    public static IGlobalConfiguration<RaftQueueStorage> UseRaftQueueStorage(
        this IGlobalConfiguration configuration,
        IServiceProvider services,
        string? name = null
    ) => configuration.UseStorage(new RaftQueueStorage(ClientRegistry.Resolve(services, name)) { ClientName = name });
}
