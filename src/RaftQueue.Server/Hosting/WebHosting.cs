using System.Diagnostics.Metrics;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.HttpOverrides;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using RaftQueue.Server.Endpoints;
using RaftQueue.Server.Http;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>The HTTP listener and its routes.</summary>
internal static class WebHosting
{
    private const int MaxRequestLineBytes = 8 * 1024;
    private const int MaxHeadBytes = 8 * 1024;

    private const int MaxHeaders = 100;

    /// <summary>Builds everything but the routes, which need the node.</summary>
    public static WebApplication Build(ServerOptions options, IConfiguration configuration, OpenConnections connections, FaktoryListener faktory)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = "RaftQueue.Server" });
        IConfigurationSection logging = configuration.GetSection("Logging");
        if (logging.Exists()) builder.Logging.AddConfiguration(logging);
        else builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        // Before the console is added, so that Logging:Console in the settings goes before it.
        builder.Services.Configure<SimpleConsoleFormatterOptions>(console =>
        {
            console.SingleLine = true;
            console.UseUtcTimestamp = true;
            console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
            console.ColorBehavior = LoggerColorBehavior.Disabled;
        });
        builder.Logging.AddConsole();
        // What it logs of each request is made from headers by the thousand, for nobody.
        builder.Logging.AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None);
        builder.Services.AddRoutingCore();
        builder.Services.AddSingleton(services => Metrics.Collect(options, services.GetRequiredService<IMeterFactory>()));
        builder.Services.AddSingleton<IHostLifetime, CallersLifetime>();
        builder.Services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromMilliseconds(options.DrainMs + 1000));
        builder.WebHost.UseKestrelCore();
        // From the socket to the handler and back on one thread: no code on that way blocks, each hop to another costs a wake.
        builder.WebHost.UseSockets(static sockets =>
        {
            sockets.UnsafePreferInlineScheduling = true;
            sockets.WaitForDataBeforeAllocatingBuffer = false; // one system call less a request, for 4 KiB an idle connection
        });
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            Configure(kestrel, options, connections);
            Listen(kestrel, options.Http, configuration);
            if (options.Faktory is { } address) Listen(kestrel, address, configuration, faktory.ServeAsync);
        });
        return builder.Build();
    }

    public static void MapRoutes(WebApplication app, ServerContext server)
    {
        if (server.Options.TrustedProxies.Count > 0) app.UseForwardedHeaders(ForwardedBy(server.Options.TrustedProxies));
        SqsEndpoint.Map(app, server);
        RequestHandler.UseForUnknownAddresses(app, server);
        JobEndpoints.Map(app, server);
        DeadReasonsEndpoint.Map(app, server);
        LeaseEndpoints.Map(app, server);
        WaitingEndpoint.Map(app, server);
        TokenEndpoints.Map(app, server);
        QueueEndpoints.Map(app, server);
        OperationEndpoints.Map(app, server);
        ScheduleEndpoints.Map(app, server);
        LimitEndpoints.Map(app, server);
        ClusterEndpoints.Map(app, server);
        BackupEndpoints.Map(app, server);
        ClusterChangeEndpoints.Map(app, server);
        HealthEndpoints.Map(app, server);
        MetricsEndpoint.Map(app, server);
        ThroughputEndpoint.Map(app, server);
        EventEndpoint.Map(app, server);
        NotImplementedEndpoints.Map(app, server);
        OpenApiEndpoint.Map(app, server);
        DashboardEndpoints.Map(app, server);
    }

    private static ForwardedHeadersOptions ForwardedBy(IReadOnlyList<System.Net.IPNetwork> proxies)
    {
        var options = new ForwardedHeadersOptions { ForwardedHeaders = ForwardedHeaders.XForwardedHost | ForwardedHeaders.XForwardedProto };
        options.KnownProxies.Clear(); // this machine is only trusted when it is named
        options.KnownIPNetworks.Clear();
        foreach (System.Net.IPNetwork proxy in proxies) options.KnownIPNetworks.Add(proxy);
        return options;
    }

    private static void Configure(KestrelServerOptions kestrel, ServerOptions options, OpenConnections connections)
    {
        HttpLimits limits = options.HttpLimits;
        kestrel.AddServerHeader = false;
        kestrel.AllowSynchronousIO = false;
        kestrel.Limits.MaxConcurrentUpgradedConnections = 0;
        kestrel.Limits.MaxRequestLineSize = MaxRequestLineBytes;
        kestrel.Limits.MaxRequestHeadersTotalSize = MaxHeadBytes;
        kestrel.Limits.MaxRequestHeaderCount = MaxHeaders;
        kestrel.Limits.MaxRequestBodySize = null; // the endpoints check it, with an answer that says so
        kestrel.Limits.MinRequestBodyDataRate =
            new MinDataRate(limits.MinBodyBytesPerSecond, TimeSpan.FromMilliseconds(limits.BodyGraceMs));
        kestrel.Limits.KeepAliveTimeout = TimeSpan.FromMilliseconds(limits.KeepAliveMs);
        kestrel.Limits.RequestHeadersTimeout = TimeSpan.FromMilliseconds(limits.HeadersTimeoutMs);
        kestrel.ConfigureEndpointDefaults(endpoint =>
        {
            endpoint.Protocols = HttpProtocols.Http1;
            endpoint.Use(next => connection => connections.ServeAsync(connection, next));
        });
    }

    /// <param name="kestrel">Listens.</param>
    /// <param name="address">Where.</param>
    /// <param name="configuration">Names the certificate.</param>
    /// <param name="instead">Serves connections that speak no HTTP.</param>
    private static void Listen(KestrelServerOptions kestrel, HttpAddress address, IConfiguration configuration, ConnectionDelegate? instead = null)
    {
        if (address.Address is null && address.Port != 0) kestrel.ListenLocalhost(address.Port, Configure);
        else kestrel.Listen(address.Address ?? IPAddress.Loopback, address.Port, Configure);

        void Configure(ListenOptions listen)
        {
            if (address.IsHttps) Certificate.Use(listen, configuration);
            if (instead is not null) listen.Use(_ => instead);
        }
    }

    /// <summary>Whoever starts the host stops it; it listens for no signals of its own.</summary>
    private sealed class CallersLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
