using System.Diagnostics;
using System.Text.Json.Nodes;
using Hangfire;
using Hangfire.Storage;
using Hangfire.Storage.Monitoring;
using RaftQueue.Client;
using RaftQueue.Hangfire;

namespace RaftQueue.HangfireBurst;

/// <summary>One node of statistics.sh. Of its failed jobs, one in a hundred has a continuation.</summary>
internal sealed class Statistics(string address) : IDisposable
{
    private const int Polls = 30;
    private const int Batch = 100;

    private readonly HttpClient _http = new() { BaseAddress = new(address) };
    private readonly RaftQueueClient _client = new(new Uri(address));
    private JsonNode? _payload;
    private JsonNode? _continuation;
    private (long Failed, long Awaiting, long Recurring) _expected;

    /// <summary>Polls both nodes every two seconds for a minute, and returns the ratio of their mean times.</summary>
    public static async Task<double> CompareAsync(string smallAddress, string largeAddress)
    {
        using Statistics small = new(smallAddress),
            large = new(largeAddress);
        await small.FillAsync(failed: 200, recurring: 2);
        await large.FillAsync(failed: 300_000, recurring: 3_000);
        IMonitoringApi warmUp = small.CreateMonitor();
        for (int i = 0; i < 100; i++)
            small.Poll(warmUp);

        // New monitors know no queue, so the means include their first calls.
        (Statistics Node, IMonitoringApi Monitor, List<double> Ms)[] sides =
        [
            (small, small.CreateMonitor(), []),
            (large, large.CreateMonitor(), []),
        ];
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(2));
        for (int i = 0; i < Polls && await timer.WaitForNextTickAsync(); i++)
        {
            foreach ((Statistics node, IMonitoringApi monitor, List<double> times) in i % 2 == 0 ? sides : sides.Reverse())
            {
                await node.FailAsync(jobs: 2);
                times.Add(node.Poll(monitor));
            }
        }

        foreach ((Statistics node, _, List<double> times) in sides)
        {
            Console.WriteLine(
                $"{node._expected.Failed} failed and {node._expected.Recurring} recurring jobs: mean {times.Average():F1} ms, "
                    + $"median {times.Order().ElementAt(Polls / 2):F1} ms, first call {times[0]:F1} ms"
            );
        }

        return sides[1].Ms.Average() / sides[0].Ms.Average();
    }

    public void Dispose()
    {
        _http.Dispose();
        _client.Dispose();
    }

    private IMonitoringApi CreateMonitor() => new RaftQueueStorage(_client).GetMonitoringApi();

    private double Poll(IMonitoringApi monitor)
    {
        long start = Stopwatch.GetTimestamp();
        StatisticsDto counts = monitor.GetStatistics();
        double elapsedMs = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        return (counts.Failed, counts.Awaiting, counts.Recurring) == _expected
            ? elapsedMs
            : throw new InvalidOperationException($"{(counts.Failed, counts.Awaiting, counts.Recurring)} is not {_expected}.");
    }

    private async Task FillAsync(int failed, int recurring)
    {
        var storage = new RaftQueueStorage(_client);
        var jobs = new BackgroundJobClient(storage);
        string parent = jobs.Schedule(() => Throughput.DoNothing(), TimeSpan.FromDays(1));
        _payload = await PayloadOfAsync(parent);
        _continuation = await PayloadOfAsync(jobs.ContinueJobWith(parent, () => Throughput.DoNothing()));
        _expected = (0, 1, recurring);
        await Parallel.ForAsync(0, failed / Batch, new ParallelOptions { MaxDegreeOfParallelism = 32 }, async (_, _) =>
            await FailAsync(Batch)
        );
        Parallel.For(0, recurring, i =>
            new RecurringJobManager(storage).AddOrUpdate($"report-{i}", () => Throughput.DoNothing(), "0 0 29 2 *")
        );
    }

    /// <summary>Adds failed jobs, of which the first has a continuation.</summary>
    private async Task FailAsync(int jobs)
    {
        var failed = new
        {
            payload = _payload,
            state = "dead",
            error = "System.TimeoutException: The operation has timed out.",
        };
        JsonNode created = await EnqueueAsync(new { jobs = Enumerable.Repeat(failed, jobs) });
        await EnqueueAsync(new { payload = _continuation, dependsOn = new[] { $"{created["jobs"]![0]!["id"]}" } });
        Interlocked.Add(ref _expected.Failed, jobs);
        Interlocked.Increment(ref _expected.Awaiting);
    }

    private async Task<JsonNode?> PayloadOfAsync(string id) =>
        (await _http.GetFromJsonAsync<JsonNode>($"v1/jobs/{id}"))!["payload"];

    private async Task<JsonNode> EnqueueAsync(object body)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync("v1/queues/default/jobs", body);
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>())!;
    }
}
