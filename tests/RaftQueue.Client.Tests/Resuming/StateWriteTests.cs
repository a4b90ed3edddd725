using System.Text;

namespace RaftQueue.Client.Tests;

/// <summary>Tests that large or slow state writes affect no other request.</summary>
public sealed class StateWriteTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private readonly FakeQueue _queue = new([.. Enumerable.Repeat("1", 16)]) { RemainingMs = 600_000 };

    [Fact]
    public async Task ALeaseIsExtendedWhileItsStateWriteHangs()
    {
        var extended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int writes = 0;
        _queue.Before = request =>
        {
            if (HasState(request))
                Interlocked.Increment(ref writes);
            else if (writes > 0 && request.Path == "/v1/leases/extend")
                extended.TrySetResult();
            return HasState(request) ? FakeServers.Silence : null;
        };
        await RunAsync(jobs: 1, TimeSpan.FromMilliseconds(20), run =>
        {
            run.Cursor("line", 0).Advance(1);
            return extended.Task;
        });
        Assert.Single(_queue.Calls("ack"));
    }

    [Fact]
    public async Task ConcurrentStepsShareTheirWrites()
    {
        await RunAsync(jobs: 1, TimeSpan.FromHours(1), run =>
        {
            // No write succeeds until all steps have ended, as on a slow network.
            _queue.Before = _ => run.Resumable!.Document.Steps.Entries.Count < 100 ? FakeServers.Problem(503, "no_leader") : null;
            return Task.WhenAll(Enumerable.Range(0, 100).Select(i => run.StepAsync($"s{i}", () => Task.CompletedTask)));
        });
        Assert.InRange(_queue.Calls("extend").Count, 1, 2);
    }

    [Theory]
    [InlineData("nack")]
    [InlineData("extend")]
    public async Task LargeStatesAreSpreadOverSeveralRequests(string verb)
    {
        // The first state is held, so that the others queue behind it.
        using var ready = new CountdownEvent(16);
        _queue.Before = request => HasState(request) && !ready.Wait(TestTimeout) ? FakeServers.Silence : null;
        await RunAsync(jobs: 16, TimeSpan.FromHours(1), run =>
        {
            run.SetResumeState(new JsonText($"\"{new string('中', 340_000)}\""));
            ready.Signal();
            return verb == "nack" ? throw new IOException() : run.Owner!.StoreStateAsync();
        });
        Assert.Equal(16, _queue.Calls(verb).Count(item => item.TryGetProperty("resumeState", out _)));
        Assert.InRange(_queue.Servers.Requests.Max(request => Encoding.UTF8.GetByteCount(request.Body)), 0, 8 << 20);
    }

    private static bool HasState(FakeRequest request) => request.Body.Contains("resumeState", StringComparison.Ordinal);

    private async Task RunAsync(int jobs, TimeSpan interval, Func<RunningJob, Task> handle)
    {
        using RaftQueueClient client = _queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = jobs,
            MaxJobs = jobs == 1 ? 1 : null,
            StopWhenEmpty = true,
            ExtendInterval = interval,
            ProgressInterval = interval,
        };
        var worker = new Worker(client, options, async (run, _) =>
        {
            await handle(run);
            return JobOutcome.Done();
        });
        await worker.RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
    }
}
