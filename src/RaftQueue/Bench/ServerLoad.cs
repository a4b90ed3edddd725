using System.Globalization;
using System.Text.RegularExpressions;
using RaftQueue.Client;

namespace RaftQueue.Bench;

/// <summary>The resource usage of a server process, read from its metrics.</summary>
/// <param name="ProcessorSeconds">User and system CPU time since the process started.</param>
/// <param name="ResidentBytes">The resident memory.</param>
internal sealed record ServerLoad(double ProcessorSeconds, double ResidentBytes)
{
    public static async Task<ServerLoad> ReadAsync(RaftQueueClient client)
    {
        string metrics = await client.Api.GetMetricsAsync();
        return new ServerLoad(Sum("dotnet_process_cpu_time_seconds_total"), Sum("dotnet_process_memory_working_set_bytes"));

        double Sum(string name) =>
            Regex
                .Matches(metrics, $@"^{name}(\{{.*\}})? (?<value>[^ \n]+)", RegexOptions.Multiline, TimeSpan.FromSeconds(1))
                .Sum(line => double.Parse(line.Groups["value"].ValueSpan, CultureInfo.InvariantCulture));
    }
}
