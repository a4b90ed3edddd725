using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using RaftQueue.Client;

namespace RaftQueue.Benchmarks;

/// <summary>Measures what each test pays for its queue: starting it, enqueuing one job and disposing it.</summary>
internal static class TestQueueBenchmark
{
    public static async Task RunAsync()
    {
        var times = new List<double>();
        for (int i = 0; i <= 1000; i++)
        {
            long start = Stopwatch.GetTimestamp();
            await using (ServiceProvider services = new ServiceCollection().AddTestQueue().BuildServiceProvider())
                await services.GetRequiredService<RaftQueueClient>().EnqueueAsync("work", i).ConfigureAwait(false);
            times.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            if (i % 250 == 0)
                Console.WriteLine($"{i + 1} queues: {Environment.WorkingSet >> 20} MiB resident");
        }

        double[] later = [.. times.Skip(1).Order()];
        Console.WriteLine($"first {times[0]:F0} ms, second {times[1]:F1} ms");
        Console.WriteLine($"after the first: median {later[500]:F1} ms, p99 {later[990]:F1} ms, maximum {later[^1]:F1} ms");
    }
}
