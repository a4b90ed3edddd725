using System.Data.Common;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Outbox;
using static RaftQueue.Extensions.Hosting.OptionsReader<RaftQueue.Outbox.OutboxOptions>;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the outbox with dependency injection.</summary>
public static class RaftQueueOutboxServiceCollectionExtensions
{
    private static readonly OptionsReader<OutboxOptions> Reader = new(
        "RaftQueue:Outbox",
        new(StringComparer.Ordinal)
        {
            ["Schema"] = Text((options, value) => options.Schema = value),
            ["DisableRelay"] = Flag((options, value) => options.DisableRelay = value),
        }
    );

    /// <summary>
    /// Registers a <see cref="JobOutbox"/> and runs an <see cref="OutboxRelay"/> as a hosted service. A client must also be
    /// registered. If the application has health checks, they include <c>raftqueue_outbox</c>, which is unhealthy if the tables
    /// cannot be used, and degraded while a row is rejected or has waited for 30 seconds.
    /// </summary>
    /// <param name="services">The application's service collection.</param>
    /// <param name="database">
    /// Returns the database that contains the outbox, for example <c>_ => NpgsqlDataSource.Create("Host=…")</c> or <c>_ => new
    /// MySqlDataSource("Server=…")</c>.
    /// </param>
    /// <param name="configure">Overrides the configured options. It is called now, and again when the host starts.</param>
    /// <exception cref="InvalidOperationException">The client already has an outbox in another schema.</exception>
    public static IServiceCollection AddRaftQueueOutbox(
        this IServiceCollection services,
        Func<IServiceProvider, DbDataSource> database,
        Action<OutboxOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(database);
        return Add(services, database, configure);
    }

    /// <summary>
    /// Registers a <see cref="JobOutbox"/>, its relay and its health check for the application's <see cref="DbDataSource"/>, as
    /// registered by <c>AddNpgsqlDataSource</c> or <c>AddMySqlDataSource</c>.
    /// </summary>
    /// <inheritdoc cref="AddRaftQueueOutbox(IServiceCollection, Func{IServiceProvider, DbDataSource}, Action{OutboxOptions}?)"/>
    public static IServiceCollection AddRaftQueueOutbox(
        this IServiceCollection services,
        Action<OutboxOptions>? configure = null
    ) => Add(services, database: null, configure);

    private static IServiceCollection Add(
        IServiceCollection services,
        Func<IServiceProvider, DbDataSource>? database,
        Action<OutboxOptions>? configure
    )
    {
        // The client's name is a service key, so it is needed before the configuration is available.
        var declared = new OutboxOptions();
        configure?.Invoke(declared);
        string? clientName = declared.ClientName;
        Registration[] earlier =
        [
            .. services
                .Select(service => service.ImplementationInstance)
                .OfType<Registration>()
                .Where(other => other.ClientName == clientName),
        ];
        if (earlier.Any(other => other.Schema != declared.Schema))
            throw new InvalidOperationException("A client has one JobOutbox, so all its outboxes must have the same schema.");
        var key = new Registration(clientName, declared.Schema, earlier.Length + 1);
        services.AddLogging().AddSingleton(key).AddKeyedSingleton(key, (provider, _) => Read(provider, clientName, configure));
        services.TryAddKeyedSingleton(clientName, (provider, _) =>
            new JobOutbox(ClientRegistry.Resolve(provider, clientName), key.OptionsIn(provider).Schema)
        );
        services.AddKeyedSingleton(key, (provider, _) =>
            new OutboxHealthCheck(
                database?.Invoke(provider) ?? provider.GetRequiredService<DbDataSource>(),
                key.OptionsIn(provider).Schema
            )
        );
        AddHealthCheck(services, key, hasDatabase: database is not null);
        services.TryAddSingleton<RelayedDatabases>();
        // AddHostedService ignores a type that is already registered, so it would start only the first relay.
        return services.AddSingleton<IHostedService>(provider =>
        {
            if (key.OptionsIn(provider) is not { DisableRelay: false, Schema: var schema } || DesignTime.IsActive)
                return new DisabledRelay();
            if (database is null)
                RejectScopedDataSource(services);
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

    private static void RejectScopedDataSource(IServiceCollection services)
    {
        ServiceDescriptor? source = services.LastOrDefault(each =>
            each.ServiceType == typeof(DbDataSource) && !each.IsKeyedService
        );
        if (source?.Lifetime != ServiceLifetime.Scoped)
            return;
        throw new InvalidOperationException(
            "The DbDataSource is scoped, but the outbox's relay has no scope, and reads only one database. Call "
                + "AddRaftQueueOutbox once for each database, and pass its data source."
        );
    }

    private static OutboxOptions Read(IServiceProvider services, string? clientName, Action<OutboxOptions>? configure)
    {
        var options = new OutboxOptions();
        Reader.Read(services, options, clientName, services.GetServices<Registration>().Select(each => each.ClientName));
        configure?.Invoke(options);
        ThrowIfAny(clientName, options.Schema is "" ? ["The outbox's Schema must not be empty"] : []);
        return options;
    }

    private static void AddHealthCheck(IServiceCollection services, Registration key, bool hasDatabase) =>
        services
            .AddOptions<HealthCheckServiceOptions>()
            .Configure<IOptionsMonitor<RaftQueueClientOptions>, IServiceProvider>(
                (health, settings, root) =>
                {
                    if (settings.Get(key.ClientName).DisableHealthChecks || (!hasDatabase && key.OptionsIn(root).DisableRelay))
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
    private sealed record Registration(string? ClientName, string? Schema, int Number)
    {
        public OutboxOptions OptionsIn(IServiceProvider services) => services.GetRequiredKeyedService<OutboxOptions>(this);
    }

    private sealed class DisabledRelay : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.CompletedTask;
    }
}
