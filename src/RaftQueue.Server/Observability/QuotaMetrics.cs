using System.Diagnostics.Metrics;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Observability;

/// <summary>Metrics of quotas. Every node reports the usage in all shards, as far as it has applied their logs.</summary>
internal static class QuotaMetrics
{
    /// <summary>Two resources for each quota, and as much again for deleted quotas, whose labels OpenTelemetry keeps.</summary>
    public const int MaxSeries = 4 * JobLimits.MaxQuotas;

    public static void Add(Meter meter, QuotaService quotas)
    {
        Gauge("used", static each => (each.Used.Queues, each.Used.Bytes), "Queues or bytes that count toward a quota.");
        Gauge("limit", static each => (each.Quota.MaxQueues, each.Quota.MaxBytes), "A quota's maxQueues or maxBytes, if set.");

        void Gauge(string name, Func<QuotaStatus, (long? Queues, long? Bytes)> values, string help) =>
            meter.CreateObservableGauge($"raftqueue.quota.{name}", () => Measure(quotas, values), null, help);
    }

    private static IEnumerable<Measurement<long>> Measure(QuotaService quotas, Func<QuotaStatus, (long?, long?)> values)
    {
        foreach (QuotaStatus each in quotas.ListApplied(Caller.Administrator))
        {
            var quota = new KeyValuePair<string, object?>("quota", each.Quota.Pattern);
            (long? queues, long? bytes) = values(each);
            if (queues is not null)
                yield return new Measurement<long>(queues.Value, quota, new("resource", "queues"));
            if (bytes is not null)
                yield return new Measurement<long>(bytes.Value, quota, new("resource", "bytes"));
        }
    }
}
