using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Resources;
using RaftQueue.Jobs;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Collects metrics for <c>/metrics</c> and for <see cref="OtlpExport"/>.</summary>
internal static class Metrics
{
    /// <summary>Creates the meter provider for one node.</summary>
    /// <param name="scope">The scope of this node's meters. One process may run several nodes, as tests do.</param>
    public static MeterProvider Collect(ServerOptions options, IMeterFactory scope, ILogger logger)
    {
        MeterProviderBuilder builder = Sdk.CreateMeterProviderBuilder()
            .SetResourceBuilder(
                ResourceBuilder
                    .CreateEmpty()
                    .AddService("raftqueue", serviceInstanceId: $"{options.ClusterId}/{options.NodeId}")
                    .AddEnvironmentVariableDetector()
            )
            .AddMeter("RaftQueue", "Microsoft.AspNetCore.Hosting", "Microsoft.AspNetCore.Server.Kestrel", "System.Runtime")
            .AddView(instrument =>
                instrument.Meter.Scope is { } other && other != scope
                    ? MetricStreamConfiguration.Drop
                    : new MetricStreamConfiguration
                    {
                        CardinalityLimit = MaxSeriesOf(instrument.Meter, instrument.Name, options.Shards),
                    }
            )
            .AddPrometheusExporter(prometheus =>
            {
                prometheus.ScopeInfoEnabled = false;
                prometheus.ScrapeResponseCacheDurationMilliseconds = 0;
            });
        return builder.AddLoggedOtlpExporter(logger).Build();
    }

    /// <summary>
    /// Returns the maximum number of time series (label combinations) for an instrument. Memory for all series is allocated up
    /// front. Series over the limit get the label <c>otel_metric_overflow</c> instead of their own.
    /// </summary>
    private static int MaxSeriesOf(Meter meter, string instrument, int shards)
    {
        if (meter is QueueMetrics.SizedMeter queues)
            return queues.Capacity * (instrument == QueueMetrics.Jobs ? JobStates.Count : 1);
        if (instrument == MemberMetrics.Problem)
            return MemberMetrics.MaxProblemSeries;
        if (StartsWithAny("raftqueue.quota."))
            return QuotaMetrics.MaxSeries;
        if (StartsWithAny("raftqueue.job.", "http.server.request."))
            return QueueMetrics.MaxNames;
        // These have one series per shard, loop, bound or generation of the garbage collector. Others are labeled by error type.
        return instrument != "dotnet.exceptions" && StartsWithAny("raftqueue.", "dotnet.") ? Math.Max(shards, 32) : 200;

        bool StartsWithAny(params string[] prefixes) =>
            prefixes.Any(prefix => instrument.StartsWith(prefix, StringComparison.Ordinal));
    }
}
