using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.Metrics;
using Microsoft.Extensions.Options;
using RaftQueue.Client;

namespace RaftQueue.Embedded;

/// <summary>Passes the node's metrics to the application's listeners, such as OpenTelemetry.</summary>
internal static class NodeMeter
{
    public const string Name = "RaftQueue.Node";

    /// <summary>A local rule selects only this host's node, but OpenTelemetry's <c>AddMeter</c> selects every host's.</summary>
    public static void Enable(IServiceCollection services) =>
        services
            .AddMetrics()
            .AddOptions<MetricsOptions>()
            .Configure<IOptionsMonitor<RaftQueueClientOptions>>(
                (metrics, client) =>
                {
                    if (!client.CurrentValue.DisableMetrics)
                        metrics.EnableMetrics(Name, scopes: MeterScope.Local);
                }
            );
}
