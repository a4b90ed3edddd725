using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests that a process never runs two attempts of one job at once.</summary>
public sealed class OverlappingAttemptTests
{
    private static readonly WorkerOptions Once = new() { Queues = ["q"], MaxJobs = 1 };

    private readonly FakeQueue _queue = new("1", "1", "1") { IdOf = _ => "job1" };

    [Fact]
    public async Task AnotherWorkerReleasesAJobWhoseHandlerStillRuns()
    {
        await RunAsync(_queue, Once, () => RunAsync(_queue, Once, () => Task.CompletedTask));
        JsonElement release = Assert.Single(_queue.Calls("release"));
        Assert.Equal(("t2", 5000), (release.GetProperty("token").GetString(), release.GetProperty("delayMs").GetInt32()));
        Assert.False(release.TryGetProperty("started", out _));
        Assert.Single(_queue.Calls("ack"));
    }

    [Fact]
    public async Task AnImmediateRetryRuns()
    {
        await RunAsync(_queue, Once with { Concurrency = 1, MaxJobs = 3 }, () => throw new IOException());
        Assert.Equal(3, _queue.Calls("nack").Count);
    }

    [Fact]
    public async Task AJobWithTheSameIdInAnotherClusterRuns()
    {
        var other = new FakeQueue("1");
        await RunAsync(_queue, Once, () => RunAsync(other, Once, () => Task.CompletedTask));
        Assert.Single(other.Calls("ack"));
    }

    private static async Task RunAsync(FakeQueue queue, WorkerOptions options, Func<Task> handle)
    {
        using RaftQueueClient client = queue.Servers.Client();
        var worker = new Worker(client, options, async (_, _) =>
        {
            await handle();
            return JobOutcome.Done();
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
    }
}
