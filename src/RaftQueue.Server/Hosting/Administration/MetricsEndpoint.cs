using System.Diagnostics.Metrics;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.JobService;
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
        MaintenanceMetrics.Add(scope.Create("RaftQueue"), server);
        new CapacityMonitor(server.Capacity, server.Logger).AddMetrics(scope.Create("RaftQueue"));
        var queues = new QueueMetrics(server, scope);
        app.Lifetime.ApplicationStopped.Register(queues.Dispose);
        RequestDelegate scrape = ((IApplicationBuilder)app).New().UseOpenTelemetryPrometheusScrapingEndpoint(_ => true).Build();
        app.MapGetAndHead("/metrics", server.Handle(AccessPolicy.Metrics, WorkLane.Status, async context =>
            {
                context.Http.Response.Headers.CacheControl = "no-store";
                await (context.Caller.IsRestricted ? ScrapeRestrictedAsync(context, scrape) : scrape(context.Http));
                return null;
            }));
    }

    /// <summary>Responds with all series except those of queues that the caller may not use.</summary>
    private static async Task ScrapeRestrictedAsync(RequestContext context, RequestDelegate scrape)
    {
        // A request without headers gets the uncompressed text format, which has one series per line.
        using var text = new MemoryStream();
        var inner = new DefaultHttpContext { RequestServices = context.Http.RequestServices };
        inner.Response.Body = text;
        await scrape(inner);
        IEnumerable<string> lines = Encoding
            .UTF8.GetString(text.ToArray())
            .Split('\n')
            .Where(line => IsVisible(context.Caller, line));
        await ReplySender.SendAsync(
            context.Http.Response,
            inner.Response.StatusCode,
            inner.Response.ContentType ?? "text/plain",
            Encoding.UTF8.GetBytes(string.Join('\n', lines))
        );
    }

    private static bool IsVisible(Caller caller, string line) =>
        line.Split("queue=\"") is not [_, string rest, ..] || caller.MayUse(Encoding.UTF8.GetBytes(rest.Split('"')[0]));
}
