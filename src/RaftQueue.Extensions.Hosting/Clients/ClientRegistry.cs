using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using RaftQueue.Client;

namespace RaftQueue.Extensions.Hosting;

/// <summary>Registers and resolves clients. A client's name is its service key, and null denotes the default client.</summary>
internal static class ClientRegistry
{
    /// <exception cref="InvalidOperationException">A client with this name is already registered.</exception>
    public static IServiceCollection Add(
        IServiceCollection services,
        string? clientName,
        Func<IServiceProvider, RaftQueueClientOptions> options
    )
    {
        MiddlewarePipeline.AddTo(services.AddLogging());
        if (services.Any(service => service.ServiceType == typeof(Replaced)))
            return services;
        if (services.Any(service => service.ServiceType == typeof(RaftQueueClient) && Equals(service.ServiceKey, clientName)))
        {
            throw new InvalidOperationException(
                clientName is null
                    ? "A RaftQueueClient is already registered. Remove one registration, or use AddKeyedRaftQueueClient to add "
                        + "a second client."
                    : $"A RaftQueueClient with the key \"{clientName}\" is already registered."
            );
        }

        services.TryAddKeyedSingleton<IRaftQueueClient>(clientName, (provider, _) => Resolve(provider, clientName));
        services.TryAddKeyedSingleton<IJobMessageSender>(clientName, (provider, _) => Resolve(provider, clientName));
        services.TryAddKeyedSingleton(clientName, (provider, _) => Resolve(provider, clientName).Administration);
        return services.AddKeyedSingleton(clientName, (provider, _) => Create(provider, clientName, options(provider)));
    }

    /// <exception cref="InvalidOperationException">No client with this name is registered.</exception>
    public static RaftQueueClient Resolve(IServiceProvider services, string? clientName) =>
        (clientName is null ? services.GetService<RaftQueueClient>() : services.GetKeyedService<RaftQueueClient>(clientName))
        ?? throw new InvalidOperationException(
            clientName is null
                ? "No default RaftQueueClient is registered. Call AddRaftQueueClient, or set ClientName to a keyed client's key."
                : $"No client has the key \"{clientName}\". Call AddKeyedRaftQueueClient(\"{clientName}\")."
        );

    public static bool IsReplaced(IServiceProvider services) => services.GetService<Replaced>() is not null;

    private static RaftQueueClient Create(IServiceProvider services, string? clientName, RaftQueueClientOptions options)
    {
        // A build server has no connection string, which only matters if the application's own code sends a request.
        if (DesignTime.IsActive && options.Servers is [])
        {
            const string message = "The application sent a request during OpenAPI generation, but RaftQueue has no Servers.";
            options = new RaftQueueClientOptions
            {
                Servers = [new Uri("http://raftqueue.invalid")],
                JsonSerializerOptions = options.JsonSerializerOptions,
                BeforeRequest = () => Task.FromException(new InvalidOperationException(message)),
            };
        }

        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger("RaftQueue");
        var recent = new RecentMessages();
        var middleware = MiddlewarePipeline.Of(services);
        var declarations = ClientDeclarations.Of(services, clientName);
        return new RaftQueueClient(
            options with
            {
                OnNoResponse = error =>
                {
                    string message = error?.Message ?? "the request is still waiting for a response";
                    if (recent.ShouldLog(message))
                        logger.LogWarning("No node in the cluster has responded yet; still trying: {Error}", message);
                },
                EnqueueMiddleware = declarations.States.Count == 0 ? middleware.EnqueueAsync : EnqueueWhenDeclaredAsync,
            }
        );

        async Task EnqueueWhenDeclaredAsync(EnqueueContext context, Func<Task> send)
        {
            await declarations.WaitBeforeEnqueueAsync(context.Queue).ConfigureAwait(false);
            await middleware.EnqueueAsync(context, send).ConfigureAwait(false);
        }
    }

    /// <summary>A marker service, which means that test queues replace all clients, including those registered later.</summary>
    internal sealed class Replaced;
}
