using System.Data.Common;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Outbox;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the outbox with dependency injection.</summary>
public static class RaftQueueOutboxServiceCollectionExtensions
{
    /// <summary>
    /// Registers a <see cref="JobOutbox"/> and runs an <see cref="OutboxRelay"/> as a hosted service. A client must also be
    /// registered. If the application has health checks, they include <c>raftqueue_outbox</c>, which is unhealthy if the tables
    /// cannot be used, and degraded while a row is rejected or has waited for 30 seconds.
    /// </summary>
    /// <param name="services">The application's service collection.</param>
    /// <param name="database">
    /// Returns the database that contains the outbox, for example <c>_ => NpgsqlDataSource.Create("Host=…")</c> or <c>_ => new
    /// MySqlDataSource("Server=…")</c>. The default is the application's <see cref="DbDataSource"/>, as registered by
    /// <c>AddNpgsqlDataSource</c> or <c>AddMySqlDataSource</c>.
    /// </param>
    /// <param name="relay">
    /// Pass false if the relay runs elsewhere, for example as <c>raftqueue relay</c>. The health check is then added only if you
    /// pass <paramref name="database"/>.
    /// </param>
    /// <param name="clientName">
    /// The name of the keyed client to use, or null for the default client. The <see cref="JobOutbox"/> gets the same key. An
    /// outbox table serves one cluster, so each cluster needs its own database or schema. If two clients relay the same one, the
    /// host fails to start.
    /// </param>
    /// <param name="schema">The database schema that contains the tables, or null for the connection's default.</param>
    /// <exception cref="InvalidOperationException">The client already has an outbox in another schema.</exception>
    public static IServiceCollection AddRaftQueueOutbox(
        this IServiceCollection services,
        Func<IServiceProvider, DbDataSource>? database = null,
        bool relay = true,
        string? clientName = null,
        string? schema = null
    )
    {
        Registration[] earlier =
        [
            .. services
                .Select(service => service.ServiceKey)
                .OfType<Registration>()
                .Where(other => other.ClientName == clientName),
        ];
        if (earlier.Any(other => other.Schema != schema))
            throw new InvalidOperationException("A client has one JobOutbox, so all its outboxes must have the same schema.");
        var key = new Registration(clientName, schema, earlier.Length + 1);
        services.AddLogging();
        services.TryAddKeyedSingleton(clientName, (provider, _) =>
            new JobOutbox(ClientRegistry.Resolve(provider, clientName), schema)
        );
        services.AddKeyedSingleton(key, (provider, _) =>
            new OutboxHealthCheck(database?.Invoke(provider) ?? provider.GetRequiredService<DbDataSource>(), schema)
        );
        if (relay || database is not null)
            AddHealthCheck(services, key);
        if (!relay)
            return services;
        services.TryAddSingleton<RelayedDatabases>();
        return services.AddSingleton<IHostedService>(provider =>
        {
            ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue.Outbox");
            DbDataSource source = provider.GetRequiredKeyedService<OutboxHealthCheck>(key).Database;
            provider.GetRequiredService<RelayedDatabases>().Claim(source, schema, clientName);
            return new RelayService(
                new OutboxRelay(source, ClientRegistry.Resolve(provider, clientName), logger, schema),
                provider.GetRequiredService<IHostApplicationLifetime>(),
                logger
            );
        });
    }

    private static void AddHealthCheck(IServiceCollection services, Registration key) =>
        services
            .AddOptions<HealthCheckServiceOptions>()
            .Configure<IOptionsMonitor<RaftQueueClientSettings>>(
                (health, settings) =>
                {
                    if (settings.Get(key.ClientName).DisableHealthChecks)
                        return;
                    health.Registrations.Add(
                        new HealthCheckRegistration(
                            $"{ClusterHealthCheck.DefaultName(key.ClientName)}_outbox{(key.Number > 1 ? $"_{key.Number}" : "")}",
                            provider => provider.GetRequiredKeyedService<OutboxHealthCheck>(key),
                            failureStatus: null,
                            tags: null
                        )
                    );
                }
            );

    /// <summary>The service key of one call. <paramref name="Number"/> counts the calls for the same client from 1.</summary>
    private sealed record Registration(string? ClientName, string? Schema, int Number);
}
