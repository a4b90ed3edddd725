using System.Text.Json.Nodes;
using RaftQueue.Output;
using RaftQueue.Primitives;

namespace RaftQueue.Bench;

/// <summary>The results of a benchmark run, as text or JSON.</summary>
internal sealed record BenchReport
{
    public required BenchOptions Options { get; init; }

    public required string? Durability { get; init; }

    public required string Target { get; init; }

    public required BenchTally Tally { get; init; }

    public required LatencyHistogram Enqueues { get; init; }

    public required LatencyHistogram Leases { get; init; }

    public required LatencyHistogram Acks { get; init; }

    public TimeSpan OwnProcessorTime { get; init; }

    public required IReadOnlyList<ServerUsage> Servers { get; init; }

    /// <summary>Gets whether all work was completed and every outcome is known.</summary>
    public bool IsComplete =>
        Tally.Failure is null
        && Tally.Unknown == 0
        && Jobs > 0
        && (Options.Mode != BenchMode.Cycle || Tally.Acked >= Tally.Enqueued);

    private long Jobs => Options.Mode == BenchMode.Enqueue ? Tally.Enqueued : Tally.Acked;

    private string Mode =>
        Options.Mode switch
        {
            BenchMode.Cycle => "cycle",
            BenchMode.Reschedule => "reschedule",
            _ => "enqueue",
        };

    private IEnumerable<(string Name, LatencyHistogram Latencies)> Rows =>
        Options.Mode switch
        {
            BenchMode.Cycle => [("enqueue", Enqueues), ("lease", Leases), ("ack", Acks)],
            BenchMode.Reschedule => [("lease", Leases), ("reschedule", Acks)],
            _ => [("enqueue", Enqueues)],
        };

    public void WriteTo(TextWriter writer)
    {
        writer.WriteLine($"{Mode}, queue {Options.Queue}, {Options.Connections} connection(s) to {Target}");
        writer.WriteLine(
            $"durability {Durability ?? "unknown"}, batch size {Options.Batch}, payload {Options.PayloadBytes} bytes"
        );
        if (Options.DelayOverMs > 0)
            writer.WriteLine($"delayMs uniformly distributed up to {Options.DelayOverMs:N0}");
        if (Options.Mode == BenchMode.Reschedule)
            writer.WriteLine($"pullAheadMs {Options.PullAheadMs:N0}");
        if (Options.Rate is { } rate)
            writer.WriteLine($"target rate {rate:N0} jobs/s; latencies are measured from each request's scheduled start");
        writer.WriteLine($"{Jobs:N0} jobs in {Tally.Elapsed.TotalSeconds:0.00} s: {Jobs / Tally.Elapsed.TotalSeconds:N0} jobs/s");
        var table = new TextTable("REQUEST", "COUNT", "PER SECOND", "P50 ms", "P90 ms", "P99 ms", "P99.9 ms", "MAX ms");
        foreach ((string name, LatencyHistogram latencies) in Rows)
            table.Add([name, .. latencies.Cells(Tally.Elapsed)]);
        table.Write(writer);
        foreach (ServerUsage server in Servers)
        {
            string load = server.ProcessorSeconds is not { } seconds
                ? "no response"
                : $"CPU {seconds:0.00} s, {PerJob(seconds):0.0} µs per job  resident {server.ResidentBytes / 1048576.0:0} MiB";
            writer.WriteLine(
                $"{(server.Leads switch { true => "leader  ", false => "follower", null => "server  " })} "
                    + $"{server.Address.GetLeftPart(UriPartial.Authority)}  {load}"
            );
        }

        writer.WriteLine($"all servers CPU {ServersTime:0.00} s, {PerJob(ServersTime):0.0} µs per job");
        writer.WriteLine($"load generator CPU {OwnProcessorTime.TotalSeconds:0.00} s");
        if (Tally.Rejected > 0)
            writer.WriteLine($"rejected and retried: {Tally.Rejected:N0} requests");
        if (Tally.Unknown > 0)
            writer.WriteLine($"outcome unknown: {Tally.Unknown:N0} requests");
        if (Options.Mode == BenchMode.Cycle && Tally.Acked < Tally.Enqueued)
            writer.WriteLine($"not done: {Tally.Enqueued - Tally.Acked:N0} jobs");
        if (Tally.Failure is { } failure)
            writer.WriteLine($"ended early: {failure}");
    }

    public JsonObject ToJson() =>
        new JsonObject
        {
            ["mode"] = Mode,
            ["durability"] = Durability,
            ["connections"] = Options.Connections,
            ["batch"] = Options.Batch,
            ["payloadBytes"] = Options.PayloadBytes,
            ["delayOverMs"] = Options.DelayOverMs > 0 ? Options.DelayOverMs : (long?)null,
            ["pullAheadMs"] = Options.Mode == BenchMode.Reschedule ? Options.PullAheadMs : (long?)null,
            ["wantedJobsPerSecond"] = Options.Rate,
            ["jobs"] = Jobs,
            ["seconds"] = Tally.Elapsed.TotalSeconds,
            ["jobsPerSecond"] = Math.Round(Jobs / Tally.Elapsed.TotalSeconds, 1),
            ["enqueue"] = Options.Mode == BenchMode.Reschedule ? null : Enqueues.ToJson(),
            ["lease"] = Options.Mode == BenchMode.Enqueue ? null : Leases.ToJson(),
            ["ack"] = Options.Mode == BenchMode.Cycle ? Acks.ToJson() : null,
            ["reschedule"] = Options.Mode == BenchMode.Reschedule ? Acks.ToJson() : null,
            ["serversCpuSeconds"] = ServersTime,
            ["servers"] = Servers.ToJsonArray(server => new JsonObject
            {
                ["address"] = server.Address.GetLeftPart(UriPartial.Authority),
                ["leads"] = server.Leads,
                ["cpuSeconds"] = server.ProcessorSeconds,
                ["cpuMicrosecondsPerJob"] = server.ProcessorSeconds is { } seconds
                    ? Math.Round(PerJob(seconds), 1)
                    : (double?)null,
                ["residentBytes"] = server.ResidentBytes,
            }),
            ["ownCpuSeconds"] = OwnProcessorTime.TotalSeconds,
            ["rejected"] = Tally.Rejected,
            ["unknown"] = Tally.Unknown,
            ["failure"] = Tally.Failure,
        };

    /// <summary>Converts a total in seconds to microseconds per job.</summary>
    private double PerJob(double seconds) => 1e6 * seconds / Math.Max(1, Jobs);

    private double ServersTime => Servers.Sum(server => server.ProcessorSeconds ?? 0);
}

/// <summary>A server's resource usage during a run. The values are null if the server did not respond.</summary>
/// <param name="Address">The server's HTTP address.</param>
/// <param name="Leads">
/// Whether the server led the queue's shard when the run began, or null if the cluster advertises different addresses than the
/// caller used.
/// </param>
/// <param name="ProcessorSeconds">User and system CPU time during the run.</param>
/// <param name="ResidentBytes">Resident memory after the run.</param>
internal sealed record ServerUsage(Uri Address, bool? Leads, double? ProcessorSeconds, double? ResidentBytes);
