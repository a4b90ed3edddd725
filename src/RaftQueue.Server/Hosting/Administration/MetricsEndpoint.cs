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
        var metrics = new ServerMetrics(server, app.Services.GetRequiredService<IMeterFactory>().Create("RaftQueue"));
        app.Lifetime.ApplicationStopped.Register(metrics.Dispose);
        RequestDelegate scrape = ((IApplicationBuilder)app).New().UseOpenTelemetryPrometheusScrapingEndpoint(_ => true).Build();
        app.MapGetAndHead("/metrics", server.Handle(AccessPolicy.Metrics, WorkLane.Status, async context =>
            {
                context.Http.Response.Headers.CacheControl = "no-store";
                await (context.Caller.IsRestricted ? ScrapeRestrictedAsync(context, scrape) : scrape(context.Http));
                return null;
            }));
    }

    /// <summary>Responds with all series except those of other callers' queues and quotas.</summary>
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
        (LabelOf(line, "queue") is not { } queue || caller.MayUse(Encoding.UTF8.GetBytes(queue)))
        && (LabelOf(line, "quota") is not { } pattern || QuotaService.IsVisible(caller, pattern));

    private static string? LabelOf(string line, string name) =>
        line.Split($"{name}=\"") is [_, string rest, ..] ? rest.Split('"')[0] : null;
}
