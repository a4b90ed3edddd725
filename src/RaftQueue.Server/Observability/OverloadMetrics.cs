using System.Diagnostics.Metrics;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Observability;

/// <summary>Metrics about the load that a node sheds. Much of that load never reaches the web server's own metrics.</summary>
internal static class OverloadMetrics
{
    public static void Add(Meter meter, NodeAdmission admission)
    {
        meter.CreateObservableGauge(
            "raftqueue.overloaded",
            () => admission.IsOverloaded ? 1 : 0,
            null,
            "1 if this node has shed load within the last minute."
        );
        meter.CreateObservableCounter(
            "raftqueue.requests.shed",
            () => admission.ShedCount,
            null,
            "Requests and new connections that were rejected because this node was overloaded."
        );
        meter.CreateObservableCounter(
            "raftqueue.requests.abandoned",
            () => admission.AbandonedCount,
            null,
            "Requests and new connections that were skipped because their callers had left."
        );
    }
}
