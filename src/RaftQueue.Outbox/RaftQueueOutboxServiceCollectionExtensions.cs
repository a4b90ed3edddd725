using System.Data.Common;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;
using RaftQueue.Outbox;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods that register the outbox with dependency injection.</summary>
public static class RaftQueueOutboxServiceCollectionExtensions
{
    /// <summary>
    /// Registers a <see cref="JobOutbox"/> and runs an <see cref="OutboxRelay"/> as a hosted service. Requires
    /// <see cref="RaftQueueServiceCollectionExtensions.AddRaftQueue(IServiceCollection, string[])"/>.
    /// </summary>
    /// <param name="services">The application's service collection.</param>
    /// <param name="database">
    /// Returns the database that contains the outbox, for example <c>_ => NpgsqlDataSource.Create("Host=…")</c> or <c>_ => new
    /// MySqlDataSource("Server=…")</c>. The default is the application's <see cref="DbDataSource"/>, as registered by
    /// <c>AddNpgsqlDataSource</c> or <c>AddMySqlDataSource</c>.
    /// </param>
    /// <param name="relay">Pass false if the relay runs elsewhere, for example as <c>raftqueue relay</c>.</param>
    public static IServiceCollection AddRaftQueueOutbox(
        this IServiceCollection services,
        Func<IServiceProvider, DbDataSource>? database = null,
        bool relay = true
    )
    {
        services.AddLogging();
        services.TryAddSingleton<JobOutbox>();
        if (!relay)
            return services;
        return services.AddSingleton<IHostedService>(provider =>
        {
            ILogger logger = provider.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue.Outbox");
            DbDataSource source = database?.Invoke(provider) ?? provider.GetRequiredService<DbDataSource>();
            return new RelayService(new OutboxRelay(source, provider.GetRequiredService<RaftQueueClient>(), logger), logger);
        });
    }
}
