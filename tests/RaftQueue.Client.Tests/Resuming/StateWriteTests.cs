using System.Text;
using System.Text.Json;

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

    [Fact]
    public async Task AStepsRequestDoesNotGrowWithEarlierSteps()
    {
        await RunAsync(jobs: 1, TimeSpan.FromHours(1), async run =>
        {
            JobCursor<int> cursor = run.Cursor("row", 0);
            for (int row = cursor.Value; row < 100; row++)
            {
                await run.StepAsync($"a/~{row}", () => Task.FromResult(new string('x', 100)));
                cursor.Advance(row + 1);
            }
        });
        IReadOnlyList<JsonElement> writes = _queue.Calls("extend");
        Assert.InRange(writes.Count, 100, 200);
        Assert.InRange(writes.Max(write => write.GetRawText().Length), 100, 700);
    }

    [Fact]
    public void APatchHasTheChangesOfEverySection()
    {
        var before = new ResumeDocument
        {
            Steps = Section<JsonText>.Empty.With("a", new JsonText("1")),
            Attempts = Section<int>.Empty.With("b", 1),
            Order = Section<int>.Empty.With("a", 1).With("b", 2),
            Contains = Section<string[]>.Empty.With("grown", ["x"]).With("changed", ["x"]),
        };
        ResumeDocument after = before with
        {
            Steps = before.Steps.With("~/", new JsonText("2")),
            Attempts = before.Attempts.Without("b"),
            Order = before.Order.Without("a"),
            Sleeps = before.Sleeps.With("s", 3),
            Contains = before.Contains.With("grown", ["x", "y"]).With("changed", ["z"]),
        };
        using var patch = JsonDocument.Parse(after.ToPatch(before).Text);
        Assert.Equal(
            [
                "add /steps/~0~1 2",
                "remove /attempts",
                "remove /order/a",
                "add /sleeps {}",
                "add /sleeps/s 3",
                "add /contains/grown/- y",
                "add /contains/changed [\"z\"]",
            ],
            patch
                .RootElement.EnumerateArray()
                .Select(each => string.Join(' ', each.EnumerateObject().Select(field => field.Value)))
        );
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
