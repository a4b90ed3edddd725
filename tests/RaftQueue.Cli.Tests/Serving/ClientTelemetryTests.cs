using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using RaftQueue.Client;
using RaftQueue.Client.Leases;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that OpenTelemetry receives a registered client's telemetry without further configuration.</summary>
public sealed class ClientTelemetryTests
{
    [Theory]
    [InlineData("", true, true)]
    [InlineData("DisableTracing=true", false, true)]
    [InlineData("DisableMetrics=true", true, false)]
    [Trait("Category", "Long")]
    public async Task SpansAndMetricsAreExportedUnlessDisabled(string setting, bool hasSpans, bool hasMetrics)
    {
        using var server = new AcceptingServer();
        using var spans = new Names<Activity>(span => span.DisplayName);
        using var metrics = new Names<Metric>(metric => metric.Name);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Configuration["ConnectionStrings:queue"] = $"http://a:1;{setting}";
        builder.AddRaftQueueClient("queue", options => options.HttpMessageHandler = server);
        builder
            .Services.AddOpenTelemetry()
            .WithTracing(traces => traces.AddProcessor(new SimpleActivityExportProcessor(spans)))
            .WithMetrics(meters => meters.AddReader(new BaseExportingMetricReader(metrics)));
        using IHost host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<RaftQueueClient>().EnqueueAsync("observed", 1);
        host.Services.GetRequiredService<MeterProvider>().ForceFlush();
        await host.StopAsync();
        Assert.Equal((hasSpans, hasMetrics), (spans.Has("send observed"), metrics.Has("messaging.client.sent.messages")));
    }

    [Fact]
    public async Task AcksStartNoTraceAndDurationsHaveBucketsUpToAnHour()
    {
        using TracerProvider traces = Sdk.CreateTracerProviderBuilder().AddSource(AcceptingServer.Source.Name).Build();
        using var server = new AcceptingServer();
        using var client = new RaftQueueClient(
            new RaftQueueClientOptions { Servers = [new("http://a:1")], HttpMessageHandler = server }
        );
        await client.EnqueueAsync("traced", 1);
        await client.Leases.AckAsync(new Ack("t"));

        IReadOnlyList<double>? buckets = null;
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) =>
            buckets ??= instrument is Histogram<double> { Name: "messaging.process.duration" } durations
                ? durations.Advice?.HistogramBucketBoundaries
                : null;
        meters.Start();
        Assert.Equal(("/v1/queues/traced/jobs", 3600), (string.Join(' ', server.TracedPaths), buckets?[^1]));
    }

    private sealed class Names<T>(Func<T, string> nameOf) : BaseExporter<T>
        where T : class
    {
        private readonly ConcurrentDictionary<string, bool> _seen = new(StringComparer.Ordinal);

        public bool Has(string name) => _seen.ContainsKey(name);

        public override ExportResult Export(in Batch<T> batch)
        {
            foreach (T item in batch)
                _seen[nameOf(item)] = true;
            return ExportResult.Success;
        }
    }

    private sealed class AcceptingServer : HttpMessageHandler
    {
        /// <summary>Represents the instrumentation of HttpClient.</summary>
        public static ActivitySource Source { get; } = new(nameof(AcceptingServer));

        public List<string> TracedPaths { get; } = [];

        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            const string Body = """{"id":"a","queue":"observed","state":"ready","results":[{"token":"t","status":"ok"}]}""";
            using Activity? span = Source.StartActivity();
            if (span?.Recorded == true)
                TracedPaths.Add(request.RequestUri!.AbsolutePath);
            return Task.FromResult(
                new HttpResponseMessage(HttpStatusCode.Created)
                {
                    Content = new StringContent(Body, Encoding.UTF8, "application/json"),
                }
            );
        }
    }
}
