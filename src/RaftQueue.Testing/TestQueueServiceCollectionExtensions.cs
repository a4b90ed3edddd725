using System.Text.Json;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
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
    /// <param name="json">The application's <see cref="RaftQueueClientOptions.Json"/>, if it sets that option.</param>
    public static IServiceCollection AddTestQueue(this IServiceCollection services, JsonSerializerOptions? json = null)
    {
        services.RemoveAll<RaftQueueClient>();
        foreach (
            ServiceDescriptor workers in services
                .Where(service =>
                    service.ServiceType == typeof(IHostedService) && service.ImplementationType == typeof(JobWorkers)
                )
                .ToArray()
        )
            services.Remove(workers);
        services.AddSingleton(provider => new TestQueue(
            provider,
            provider.GetService<TimeProvider>() ?? TimeProvider.System,
            json
        ));
        services.AddSingleton(provider => provider.GetRequiredService<TestQueue>().Client);
        services.TryAddSingleton<IFrameworkWorker.ManualMode>();
        return services;
    }
}
