using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Bounds the bytes that each step of a job's lifecycle allocates. Each test counts the allocations of its own thread in a
/// synchronous step, so other tests and the load on the machine do not affect the result.
/// </summary>
public sealed class AllocationTests
{
    private const int Jobs = 1000;
    private static readonly string Payload = $"\"{new string('x', 100)}\"";

    [Fact]
    public void AQueuedEnqueueAllocatesOnlyItsTask()
    {
        var servers = new FakeServers(_ => FakeServers.Silence);
        using var client = new RaftQueueClient(
            servers.Options() with
            {
                MaxBatchWait = Timeout.InfiniteTimeSpan,
                RequestTimeout = TimeSpan.FromDays(1),
            }
        );
        var job = new NewJob { Payload = JsonText.Parse(Payload) };
        AssertBytesPerJob(150, () =>
        {
            for (int i = 0; i < Jobs; i++)
                _ = client.EnqueueAsync("q", job);
        });
    }

    [Fact]
    public void ReadingALeaseResponseAllocatesLittleBeyondTheJobs()
    {
        const string Time = "\"2026-01-02T03:04:05.678Z\"";
        string[] tokens = [.. Enumerable.Range(0, Jobs).Select(i => $"{i:d26}.abc")];
        IEnumerable<string> jobs = tokens.Select(token =>
            $$$"""
                {"id":"{{{token[..26]}}}","queue":"q","tags":[],"headers":{},"state":"leased","priority":0,"attempt":1,
                "maxAttempts":25,"runs":0,"version":2,"createdAt":{{{Time}}},"runAt":{{{Time}}},"startedAt":{{{Time}}},
                "payload":{{{Payload}}},"attempts":[{"attempt":1,"worker":"w","startedAt":{{{Time}}},"outcome":"running"}],
                "lease":{"token":"{{{token}}}","fence":7,"expiresAt":{{{Time}}},"remainingMs":30000}}
                """
        );
        IEnumerable<string> results = tokens.Select(token => $$"""{"token":"{{token}}","status":"ok"}""");
        byte[] body = Encoding.UTF8.GetBytes(
            $$"""{"jobs":[{{string.Join(',', jobs)}}],"results":[{{string.Join(',', results)}}]}"""
        );
        AssertBytesPerJob(950, () => ReplyReader.Leased(body, tokens));
    }

    /// <summary>Measures a second run, because the first one also initializes types.</summary>
    private static void AssertBytesPerJob(int maxBytes, Action run)
    {
        run();
        long before = GC.GetAllocatedBytesForCurrentThread();
        run();
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / Jobs, 1, maxBytes);
    }
}
