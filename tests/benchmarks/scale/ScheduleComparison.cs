using System.Diagnostics;
using RaftQueue.Bench;
using RaftQueue.Harness;

namespace RaftQueue.Scale;

/// <summary>
/// Measures the CPU time that one node needs for a page of monthly schedules among many, and among a tenth as many. It also
/// prints how long their creation takes, and their memory.
/// </summary>
internal static class ScheduleComparison
{
    private const int Page = 50;
    private const int Connections = 64;

    /// <summary>The number of schedules that have a prefix, and of those in the rare queue.</summary>
    private const int Matches = 100;

    public static async Task RunAsync(ScaleOptions options, Verdict verdict)
    {
        using var few = new Subject(options, "few", options.FewJobs);
        await few.FillAsync();
        using var many = new Subject(options, "many", options.Jobs);
        await many.FillAsync();
        Console.WriteLine($"{"CPU ms per page", -34} {few.Count, 9:N0} {many.Count, 9:N0}  ratio");
        foreach ((string row, Func<long, string> query, bool isTarget) in Rows())
        {
            double[] ms = ListingNode.MedianCpuMs([few, many], node => node.List("schedules", query(node.Count), Page));
            Console.WriteLine($"{row, -34} {ms[0], 9:0.00} {ms[1], 9:0.00}  {ms[1] / ms[0]:0.00}");
            if (isTarget)
                verdict.Check($"{row}: at most 1.5 times", ms[1] / ms[0] <= 1.5);
        }
    }

    private static IEnumerable<(string Row, Func<long, string> Query, bool IsTarget)> Rows() =>
        [
            ("a prefix of 100 names", count => $"prefix={PrefixOf(count / 2)}", true),
            ("a prefix of all names", _ => "prefix=customer-", true),
            ("a queue of 100", _ => "queue=rare", true),
            ("a prefix in the large queue", count => $"queue=billing&prefix={PrefixOf(count / 2)}", true),
            ("another prefix for each page", count => $"prefix={PrefixOf(Random.Shared.NextInt64(count - Matches))}", false),
        ];

    private static string NameOf(long number) => $"customer-{number:D8}";

    private static string PrefixOf(long number) => NameOf(number)[..^2];

    private sealed class Subject(ScaleOptions options, string name, long count) : ListingNode(options, options.Program, name)
    {
        public long Count => count;

        public async Task FillAsync()
        {
            long emptyBytes = ResidentBytes;
            long start = Stopwatch.GetTimestamp();
            await Task.WhenAll(
                Enumerable
                    .Range(0, Connections)
                    .Select(first =>
                        Task.Factory.StartNew(
                            () => Create(first),
                            default,
                            TaskCreationOptions.LongRunning,
                            TaskScheduler.Default
                        )
                    )
            );
            double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;

            // The leader may still be storing run times, which must not count as the cost of a page.
            for (long index = -1; index != (index = AppliedIndex()); )
                await Task.Delay(500);
            Call("POST", "/v1/cluster/checkpoint", "");
            long bytes = ResidentBytes;
            Console.WriteLine(
                $"{count:N0} schedules: created in {seconds:0.0} s ({count / seconds:N0}/s on {Connections} connections); "
                    + $"resident memory {bytes >> 20:N0} MiB, or {(bytes - emptyBytes) / count:N0} more bytes per schedule"
            );
        }

        private long AppliedIndex() =>
            Call("GET", "/v1/cluster", "").GetProperty("shards")[0].GetProperty("appliedIndex").GetInt64();

        /// <summary>The rare queue's names are spread over all others, and nothing fires during the measurement.</summary>
        private void Create(long first)
        {
            using HttpSocket socket = Connect();
            for (long number = first; number < count; number += Connections)
            {
                string queue = number % (count / Matches) == 0 ? "rare" : "billing";
                DateTime startAt = DateTime.UtcNow.AddDays(1 + (number % 366));
                string timing = $"\"everyMonths\":1,\"startAt\":\"{startAt:s}Z\",\"timeZone\":\"Europe/Berlin\"";
                string body = $$"""{"queue":"{{queue}}",{{timing}},"job":{"payload":{"customer":{{number}} } } }""";
                Call("PUT", $"/v1/schedules/{NameOf(number)}", body, socket);
            }
        }
    }
}
