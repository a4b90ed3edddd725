using System.Data.Common;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Outbox;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the outbox with dependency injection.</summary>
public static class RaftQueueOutboxServiceCollectionExtensions
{
    /// <summary>
    /// Registers a <see cref="JobOutbox"/> and runs an <see cref="OutboxRelay"/> as a hosted service. A client must also be
    /// registered.
    /// </summary>
    /// <param name="services">The application's service collection.</param>
    /// <param name="database">
    /// Returns the database that contains the outbox, for example <c>_ => NpgsqlDataSource.Create("Host=…")</c> or <c>_ => new
    /// MySqlDataSource("Server=…")</c>. The default is the application's <see cref="DbDataSource"/>, as registered by
    /// <c>AddNpgsqlDataSource</c> or <c>AddMySqlDataSource</c>.
    /// </param>
    /// <param name="relay">Pass false if the relay runs elsewhere, for example as <c>raftqueue relay</c>.</param>
    /// <param name="clientName">
    /// The name of the keyed client to use, or null for the default client. The <see cref="JobOutbox"/> gets the same key. A
    /// database has one outbox table, so each cluster needs its own database. If two clients relay the same one, the host
    /// fails to start.
    /// </param>
    public static IServiceCollection AddRaftQueueOutbox(
        this IServiceCollection services,
        Func<IServiceProvider, DbDataSource>? database = null,
        bool relay = true,
        string? clientName = null
    )
    {
        services.AddLogging();
        services.TryAddKeyedSingleton(clientName, (provider, _) => new JobOutbox(ClientRegistry.Resolve(provider, clientName)));
        if (!relay)
            return services;
        services.TryAddSingleton<RelayedDatabases>();
        return services.AddSingleton<IHostedService>(provider =>
        {
            ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue.Outbox");
            DbDataSource source = database?.Invoke(provider) ?? provider.GetRequiredService<DbDataSource>();
            provider.GetRequiredService<RelayedDatabases>().Claim(source, clientName);
            return new RelayService(new OutboxRelay(source, ClientRegistry.Resolve(provider, clientName), logger), logger);
        });
    }
}
