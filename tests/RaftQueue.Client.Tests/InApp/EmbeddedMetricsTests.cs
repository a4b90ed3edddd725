using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry;
using OpenTelemetry.Metrics;

namespace RaftQueue.Client.Tests;

/// <summary>OpenTelemetry also listens to the client's process-wide meter, so these tests run alone.</summary>
[Collection(nameof(TelemetryTests))]
public sealed class EmbeddedMetricsTests
{
    private const string Jobs = "raftqueue.queue.jobs";

    [Fact]
    public async Task EachHostReportsOnlyItsOwnNode()
    {
        using Application first = new();
        using Application second = new();
        await Task.WhenAll(first.Host.StartAsync(), second.Host.StartAsync());
        await first.Client.EnqueueManyAsync("mail", [1, 2, 3]);
        await second.Client.EnqueueAsync("mail", 1);
        await second.Client.EnqueueAsync("sms", 1);
        await second.Client.Leases.LeaseAsync(new LeaseRequest(["sms"]));

        Assert.Contains($"{Jobs} mail ready = 1", second.Collect());
        Assert.Contains("raftqueue.job.wait.duration sms", second.Collect());
        Assert.Contains($"{Jobs} mail ready = 3", first.Collect());
        Assert.Contains("raftqueue.log.fsync.duration", first.Collect());
        Assert.DoesNotContain(first.Collect(), series => series.Contains(" sms", StringComparison.Ordinal));
    }

    [Fact]
    public async Task CollectingDoesNotStartTheNode()
    {
        using Application application = new();
        Assert.Empty(application.Collect());
        Assert.False(Directory.Exists(application.Data));
        await application.Host.StartAsync();
        Assert.Contains("raftqueue.ready = 1", application.Collect());
    }

    [Fact]
    public async Task ANodeIsReportedFromAnEarlyStartUntilItStops()
    {
        using Application application = new();
        await application.Client.EnqueueAsync("mail", 1);
        await application.Host.StartAsync();
        Assert.Contains("raftqueue.ready = 1", application.Collect());
        Assert.Contains("raftqueue.queue.oldest_group_blocked mail", application.Collect());
        await application.Host.StopAsync();
        Assert.DoesNotContain(application.Collect(), series => series.Contains('=', StringComparison.Ordinal));
    }

    [Fact]
    public async Task DisableMetricsIncludesTheNode()
    {
        using Application application = new(settings => settings.DisableMetrics = true);
        await application.Host.StartAsync();
        await application.Client.EnqueueAsync("mail", 1);
        Assert.Empty(application.Collect());
    }

    /// <summary>By default, OpenTelemetry keeps 2,000 series of an instrument, including those of deleted queues.</summary>
    [Fact]
    public async Task DeletedQueuesMakeRoomForOthers()
    {
        using Application application = new();
        await application.Host.StartAsync();
        foreach (int count in (int[])[150, 300, 140])
        {
            string[] queues = [.. Enumerable.Range(0, count).Select(i => $"q{count}-{i}")];
            await Task.WhenAll(queues.Select(queue => application.Client.EnqueueAsync(queue, 1)));
            Assert.Equal(Math.Min(count, 200) * 7, application.Collect().Count(IsJobCount));
            await Parallel.ForEachAsync(queues, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (queue, token) =>
                await application.Client.Administration.ForceDeleteQueueAsync(queue, token)
            );
            await Eventually.TrueAsync(() => !application.Collect().Any(IsJobCount));
        }

        static bool IsJobCount(string series) => series.StartsWith(Jobs + " ", StringComparison.Ordinal);
    }

    /// <summary>An application would have to replace these parts of its runtime with packages of the next .NET release.</summary>
    [Fact]
    public void NoLibraryNeedsAssembliesOfANewerRuntime() =>
        Assert.Empty(
            from file in Directory.GetFiles(AppContext.BaseDirectory, "RaftQueue.*.dll")
            where !file.EndsWith(".Tests.dll", StringComparison.Ordinal)
            from reference in Assembly.LoadFrom(file).GetReferencedAssemblies()
            where reference.Name!.Split('.')[0] is "System" or "Microsoft" && reference.Version!.Major > 11
            select $"{Path.GetFileName(file)}: {reference.Name}"
        );

    private sealed class Application : IDisposable
    {
        private readonly Scratch _scratch = new();
        private readonly List<string> _series = [];

        public Application(Action<RaftQueueClientOptions>? configure = null)
        {
            HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
            builder.AddRaftQueueNode(Data, node => node.AcceptDataLoss = true, configure);
            var reader = new BaseExportingMetricReader(new Exporter(_series));
            builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddReader(reader));
            Host = builder.Build();
        }

        public IHost Host { get; }

        public string Data => _scratch.Path("jobs");

        public RaftQueueClient Client => Host.Services.GetRequiredService<RaftQueueClient>();

        /// <summary>Returns each series of the node as its name, its label values and, for an integer gauge, its value.</summary>
        public string[] Collect()
        {
            _series.Clear();
            Host.Services.GetRequiredService<MeterProvider>().ForceFlush();
            return [.. _series.Where(series => series.StartsWith("raftqueue.", StringComparison.Ordinal))];
        }

        public void Dispose()
        {
            Host.Dispose();
            _scratch.Dispose();
        }
    }

    private sealed class Exporter(List<string> series) : BaseExporter<Metric>
    {
        public override ExportResult Export(in Batch<Metric> batch)
        {
            foreach (Metric metric in batch)
            {
                foreach (MetricPoint point in metric.GetMetricPoints())
                {
                    List<object?> words = [metric.Name];
                    foreach (KeyValuePair<string, object?> tag in point.Tags)
                        words.Add(tag.Value);
                    if (metric.MetricType == MetricType.LongGauge)
                        words.AddRange("=", point.GetGaugeLastValueLong());
                    series.Add(string.Join(' ', words));
                }
            }

            return ExportResult.Success;
        }
    }
}
