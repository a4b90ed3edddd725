using System.Text.Json;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftQueue.Client;
using RaftQueue.Extensions.Hosting;
using RaftQueue.Testing;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Provides the extension method that replaces the cluster with a <see cref="TestQueue"/>.</summary>
public static class TestQueueServiceCollectionExtensions
{
    /// <summary>
    /// Replaces the client with a <see cref="TestQueue"/> and removes the background workers, so that no server is needed and
    /// jobs run only when the test requests it. Call this after the application's own registrations, for example in
    /// <c>ConfigureTestServices</c>. The queue uses the registered <see cref="TimeProvider"/> as its clock.
    /// </summary>
    /// <remarks>
    /// Each keyed client is replaced with a separate <see cref="TestQueue"/>, which is registered with the same key.
    /// </remarks>
    /// <param name="json">
    /// The application's <see cref="RaftQueueClientOptions.JsonSerializerOptions"/>, if it passes them to <c>AddRaftQueue</c>.
    /// Those of <c>AddRaftQueueClient</c> and of keyed clients apply automatically.
    /// </param>
    public static IServiceCollection AddTestQueue(this IServiceCollection services, JsonSerializerOptions? json = null)
    {
        foreach (ServiceDescriptor replaced in services.Where(IsClientOrWorkers).ToArray())
            services.Remove(replaced);
        MiddlewarePipeline.AddTo(services);
        services.TryAddSingleton<ClientRegistry.Replaced>();
        services.AddSingleton(provider => Create(provider, json, clientName: null));
        services.AddSingleton(provider => provider.GetRequiredService<TestQueue>().Client);
        services.AddKeyedSingleton(KeyedService.AnyKey, (provider, key) => Create(provider, json: null, key?.ToString()));
        services.AddKeyedSingleton(KeyedService.AnyKey, (provider, key) =>
            provider.GetRequiredKeyedService<TestQueue>(key).Client
        );
        services.TryAddSingleton(provider => provider.GetRequiredService<RaftQueueClient>().Administration);
        services.AddKeyedSingleton(KeyedService.AnyKey, (provider, key) =>
            provider.GetRequiredKeyedService<RaftQueueClient>(key).Administration
        );
        services.AddSingleton<IRaftQueueClient>(provider => provider.GetRequiredService<RaftQueueClient>());
        services.AddKeyedSingleton<IRaftQueueClient>(KeyedService.AnyKey, (provider, key) =>
            provider.GetRequiredKeyedService<RaftQueueClient>(key)
        );
        services.TryAddSingleton<IJobMessageSender>(provider => provider.GetRequiredService<RaftQueueClient>());
        services.AddKeyedSingleton<IJobMessageSender>(KeyedService.AnyKey, (provider, key) =>
            provider.GetRequiredKeyedService<RaftQueueClient>(key)
        );
        return services;
    }

    private static bool IsClientOrWorkers(ServiceDescriptor service) =>
        service.ServiceType == typeof(RaftQueueClient)
        || service.ServiceType == typeof(IRaftQueueClient)
        || (service.ServiceType == typeof(IHostedService) && service.ImplementationType == typeof(JobWorkers));

    private static TestQueue Create(IServiceProvider services, JsonSerializerOptions? json, string? clientName) =>
        new(
            services,
            services.GetService<TimeProvider>() ?? TimeProvider.System,
            json ?? services.GetService<IOptionsMonitor<RaftQueueClientOptions>>()?.Get(clientName).JsonSerializerOptions,
            clientName
        );
}
