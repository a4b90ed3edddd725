using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests what a run sends if earlier runs have left a large state.</summary>
public sealed class TurnTests
{
    private const int StateBytes = 50_000;

    private readonly FakeQueue _queue = new() { RemainingMs = 600_000 };

    [Theory]
    [InlineData("sleep", "release")]
    [InlineData("event", "release")]
    [InlineData("children", "release")]
    [InlineData("failure", "nack")]
    public async Task ATurnSendsOnlyItsChanges(string ending, string verb)
    {
        await RunAsync(ending, acceptsPatches: true);
        JsonElement first = _queue.Calls("extend")[0];
        Assert.False(first.TryGetProperty("resumeBase", out _));
        JsonElement outcome = Assert.Single(_queue.Calls(verb));
        Assert.InRange(outcome.GetProperty("resumeBase").GetInt64(), 1, outcome.GetProperty("resumeSequence").GetInt64() - 1);
        Assert.InRange(_queue.Servers.Requests.Sum(request => request.Body.Length), 1_000, 3_000);
    }

    [Fact]
    public async Task AnOlderClusterReceivesWholeStatesAtOnce()
    {
        await RunAsync("sleep", acceptsPatches: false);
        Assert.DoesNotContain(_queue.Servers.Requests, request => request.Body.Contains("resumePatch", StringComparison.Ordinal));
        Assert.True(Assert.Single(_queue.Calls("release")).GetRawText().Length > StateBytes);
    }

    [Theory]
    [InlineData("sleep", "release", "sleeps")]
    [InlineData("failure", "nack", "cursors")]
    public async Task ARejectedPatchIsFollowedByTheWholeState(string ending, string verb, string section)
    {
        const string Rejection = """{"results":[{"token":"t","status":"invalid","code":"wrong_state"}]}""";
        _queue.Before = request =>
            request.Path.EndsWith(verb, StringComparison.Ordinal)
            && request.Body.Contains("resumePatch", StringComparison.Ordinal)
                ? FakeServers.Json(200, Rejection)
                : null;
        await RunAsync(ending, acceptsPatches: true);
        JsonElement state = Assert.Single(_queue.Calls(verb)).GetProperty("resumeState");
        Assert.Equal(["steps", section], state.EnumerateObject().Select(member => member.Name));
    }

    private async Task RunAsync(string ending, bool acceptsPatches)
    {
        using RaftQueueClient client = _queue.Servers.Client();
        var options = new WorkerOptions { Queues = ["q"], ProgressInterval = TimeSpan.FromHours(1) };
        var worker = new Worker(client, options, async (run, _) =>
        {
            await run.StepAsync("new", () => Task.FromResult(new string('x', 1_000)));
            if (ending == "failure")
                run.Cursor("row", 0).Advance(1);
            await (
                ending switch
                {
                    "sleep" => run.SleepAsync("pause", TimeSpan.FromHours(1)),
                    "event" => run.WaitForEventAsync("approval", "id"),
                    "children" => run.WaitForJobsAsync("children", [new NewJob()]),
                    _ => throw new IOException(),
                }
            );
            return JobOutcome.Done();
        });
        JobInfo job = JsonSerializer.Deserialize(
            $$$"""
            {"id":"job","queue":"q","state":"leased","attempt":1,"maxAttempts":5,
             "resumeState":{"steps":{"old":"{{{new string('x', StateBytes)}}}"}},
             "lease":{"token":"t","expiresAt":"2026-01-01T00:00:30.000Z","remainingMs":600000,
              "acceptsPatches":{{{(acceptsPatches ? "true" : "false")}}} }}
            """,
            ClientJson.Default.JobInfo
        )!;
        await worker.RunLeasedAsync(job, CancellationToken.None);
    }
}
