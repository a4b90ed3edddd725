using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Hosting;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Administration;

/// <summary><c>GET /metrics</c>: the metrics of this node, its HTTP server and .NET in the Prometheus text format.</summary>
internal static class MetricsEndpoint
{
    public static void Map(WebApplication app, ServerContext server)
    {
        IMeterFactory scope = app.Services.GetRequiredService<IMeterFactory>();
        NodeMetrics.Add(scope.Create("RaftQueue"), server);
        var queues = new QueueMetrics(server, scope);
        app.Lifetime.ApplicationStopped.Register(queues.Dispose);
        RequestDelegate scrape = ((IApplicationBuilder)app).New().UseOpenTelemetryPrometheusScrapingEndpoint(_ => true).Build();
        app.MapGetAndHead("/metrics", server.Handle(WorkLane.Status, async context =>
            {
                context.Http.Response.Headers.CacheControl = "no-store";
                await scrape(context.Http);
                return null;
            }));
    }
}
