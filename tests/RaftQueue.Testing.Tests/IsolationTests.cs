using System.Diagnostics;
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using RaftQueue.Client;

namespace RaftQueue.Testing.Tests;

/// <summary>Observes the whole process, so these tests do not run in parallel with others.</summary>
[CollectionDefinition(nameof(IsolationTests), DisableParallelization = true)]
[Collection(nameof(IsolationTests))]
public sealed class IsolationTests
{
    private const int Queues = 200;

    [Fact]
    [Trait("Category", "Long")]
    public async Task ManyQueuesShareNothingPrintNothingAndLeaveNothingBehind()
    {
        await UseQueueAsync(0);
        int instruments = CountInstruments();
        int threads = CountOwnThreads();
        (TextWriter output, TextWriter error) = (Console.Out, Console.Error);
        await using var printed = new StringWriter();
        Console.SetOut(printed);
        Console.SetError(printed);
        var clocks = new WeakReference[Queues];
        try
        {
            var options = new ParallelOptions { MaxDegreeOfParallelism = 8 };
            await Parallel.ForAsync(0, Queues, options, async (i, _) => clocks[i] = await UseQueueAsync(i));
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(error);
        }

        GC.Collect();
        GC.WaitForPendingFinalizers();
        GC.Collect();
        Assert.Equal(("", instruments), (printed.ToString(), CountInstruments()));
        // Idle pool threads may still reference their last work items, and the runtime starts a few threads of its own.
        Assert.InRange(clocks.Count(clock => clock.IsAlive), 0, Queues / 4);
        Assert.InRange(CountOwnThreads() - threads, int.MinValue, Queues / 4);
    }

    [Fact]
    public async Task DisposingTheQueueEndsAWaitingRequest()
    {
        ServiceProvider services = new ServiceCollection().AddTestQueue().BuildServiceProvider();
        RaftQueueClient client = services.GetRequiredService<RaftQueueClient>();
        EnqueuedJob job = await client.EnqueueAsync("work", 1);
        Task waiting = client.WaitForJobAsync(job.Id, TimeSpan.FromSeconds(60));
        await client.Administration.GetQueuesAsync();
        await services.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
    }

    /// <summary>Returns a reference to the queue's clock, which every part of its node keeps alive.</summary>
    private static async Task<WeakReference> UseQueueAsync(int number)
    {
        var clock = new FakeTimeProvider();
        await using ServiceProvider services = new ServiceCollection()
            .AddSingleton<TimeProvider>(clock)
            .AddTestQueue()
            .BuildServiceProvider();
        RaftQueueClient client = services.GetRequiredService<RaftQueueClient>();
        await client.EnqueueAsync("work", number, new() { Unique = new UniqueOptions("same") });
        Assert.Equal(
            number,
            Assert.Single(await client.Administration.ListJobsAsync(new JobFilter()).ToListAsync()).Payload?.To<int>()
        );
        return new WeakReference(clock);
    }

    private static int CountInstruments()
    {
        int count = 0;
        using var listener = new MeterListener { InstrumentPublished = (_, _) => count++ };
        listener.Start();
        return count;
    }

    private static int CountOwnThreads()
    {
        using var process = Process.GetCurrentProcess();
        return process.Threads.Count - ThreadPool.ThreadCount;
    }
}
