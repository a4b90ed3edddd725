using System.Diagnostics.Metrics;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Publishes all gauges and counters of a node, in a cluster or inside an application, until it is disposed.</summary>
internal sealed class ServerMetrics : IDisposable
{
    private readonly Meter _meter;
    private readonly QueueMetrics _queues;

    /// <param name="template">Supplies only the name and the scope, because a factory's meter cannot be disposed.</param>
    public ServerMetrics(ServerContext server, Meter template)
    {
        var options = new MeterOptions(template.Name) { Scope = template.Scope };
        _meter = new Meter(options);
        NodeMetrics.Add(_meter, server);
        MaintenanceMetrics.Add(_meter, server);
        OverloadMetrics.Add(_meter, server.Admission);
        QuotaMetrics.Add(_meter, server.Services.Quotas);
        new CapacityMonitor(server.Capacity, server.Logger).AddMetrics(_meter);
        _queues = new QueueMetrics(server, options);
    }

    public void Dispose()
    {
        _queues.Dispose();
        _meter.Dispose();
    }
}
