using RaftQueue.Client;

namespace RaftQueue.Benchmarks;

/// <summary>
/// Measures the throughput of the .NET client against a running cluster, with many callers that each enqueue one job at a time.
/// </summary>
internal static class ClientBenchmark
{
    private const int Rounds = 3;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(3);
    private static readonly NewJob Job = new()
    {
        Payload = JsonText.FromString(new string('x', 100)),
        Keep = TimeSpan.FromSeconds(1),
    };

    /// <summary>Compares automatic batching with one request per job.</summary>
    public static async Task CompareBatchingAsync(IReadOnlyList<Uri> servers)
    {
        using var client = new RaftQueueClient(servers);
        foreach (int callers in new[] { 1, 64, 512 })
        {
            (double shared, double alone) = await CallRate
                .CompareAsync(
                    CallRate.WarmUpRounds,
                    Rounds,
                    () => MeasureAsync(callers, () => client.EnqueueAsync("bench-shared", Job)),
                    () =>
                        MeasureAsync(callers, () =>
                            client.EnqueueAsync("bench-alone", Job, new() { IdempotencyKey = Guid.NewGuid().ToString("N") })
                        )
                )
                .ConfigureAwait(false);
            Console.WriteLine(
                $"{callers, 4} callers  {shared, 9:N0} jobs/s   one request per job {alone, 9:N0} jobs/s   "
                    + $"ratio {shared / alone:N2}"
            );
        }
    }

    private static Task<double> MeasureAsync(int callers, Func<Task> enqueue) =>
        CallRate.MeasureAsync(callers, Duration, async () =>
        {
            await enqueue().ConfigureAwait(false);
            return 1;
        });
}
