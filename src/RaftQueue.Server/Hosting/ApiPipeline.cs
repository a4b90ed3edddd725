using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Server.Http;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// The HTTP API for a node inside another application. It uses no generic host, which <c>WebApplicationFactory</c> would mistake
/// for the application's, and whose requests would appear in the application's traces.
/// </summary>
internal sealed class ApiPipeline : IHttpApplication<HttpContext>, IDisposable
{
    private readonly RequestDelegate _pipeline;

    public ApiPipeline(ServerContext server)
    {
        IApplicationBuilder app = new ApplicationBuilder(Services).UsePathBase(ActingUser.PathBase).UseRouting();
        RequestHandler.UseForUnmatchedRoutes(app, server);
        _pipeline = app.UseEndpoints(routes => WebHosting.MapApi(routes, server)).Build();
    }

    public ServiceProvider Services { get; } =
        new ServiceCollection()
            .AddLogging()
            .AddMetrics()
            .AddRoutingCore()
            .AddSingleton(_ => new DiagnosticListener("RaftQueue.Node"))
            .BuildServiceProvider();

    public HttpContext CreateContext(IFeatureCollection contextFeatures) =>
        new DefaultHttpContext(contextFeatures) { RequestServices = Services };

    public Task ProcessRequestAsync(HttpContext context) => _pipeline(context);

    public void DisposeContext(HttpContext context, Exception? exception) { }

    public void Dispose() => Services.Dispose();
}
