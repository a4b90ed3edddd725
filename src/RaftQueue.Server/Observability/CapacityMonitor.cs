using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;
using RaftQueue.Runtime;

namespace RaftQueue.Server.Observability;

/// <summary>Reports the usage of a node's bounds as metrics, and logs one line when a bound is reached.</summary>
internal sealed class CapacityMonitor(Func<IReadOnlyList<BoundUsage>> capacity, ILogger logger)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly HashSet<Bound> _logged = [];

    public void AddMetrics(Meter meter)
    {
        Gauge("used", usage => usage.Used, "Usage of a bound, in its fullest shard if it applies to each shard.");
        Gauge("limit", usage => usage.Limit, "Usage at which a bound refuses work.");
        Gauge("reached", usage => usage.IsReached ? 1 : 0, "1 while a bound refuses work, or has just refused a request.");

        void Gauge(string name, Func<BoundUsage, long> value, string help) =>
            meter.CreateObservableGauge(
                $"raftqueue.capacity.{name}",
                () =>
                    capacity()
                        .Select(usage => new Measurement<long>(
                            value(usage),
                            new KeyValuePair<string, object?>("bound", usage.Bound.Name)
                        )),
                null,
                help
            );
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            Check();
            await Task.Delay(CheckInterval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Logs a bound again only after its usage has fallen well below the limit, around which it may hover.</summary>
    public void Check()
    {
        // The node's loops log a full disk themselves, together with its consequences for the shards.
        foreach (BoundUsage usage in capacity().Where(usage => usage.Bound != Bound.DiskBytes))
        {
            if (usage.IsReached && _logged.Add(usage.Bound))
            {
                string scope = usage.Shard is { } shard ? $"shard {shard}" : "this node";
                ServerLog.BoundReached(logger, usage.Bound.Name, scope, usage.Used, usage.Limit, usage.Bound.Advice);
            }
            else if (usage is { IsReached: false, IsNearLimit: false } && _logged.Remove(usage.Bound))
            {
                ServerLog.BoundCleared(logger, usage.Bound.Name, usage.Used, usage.Limit);
            }
        }
    }
}
