using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Client;
using RaftQueue.Commands;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests <c>raftqueue job retry --from-step</c>. The conformance suite does so with real workers.</summary>
public sealed partial class WorkTests
{
    [Fact]
    public void ARetryFromAStepEditsTheStateAsTheSharedCasesRequire()
    {
        string cases = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Support", "step-retries.json"));
        Assert.All(JsonNode.Parse(cases)!.AsArray(), each =>
        {
            string json = $$"""{"id":"1","queue":"q","state":"dead","resumeState":{{each!["state"]}} }""";
            JobInfo job = JsonSerializer.Deserialize(json, ClientJson.Default.JobInfo)!;
            StepRetryPlan plan = StepRetryPlan.Of(ResumeDocument.Of(job)!, "ship");
            Assert.Equal((string?)each["rejection"], plan.Rejection);
            Assert.Equal(each["finished"].Deserialize<string[]>() ?? [], plan.Finished);
            string edited = plan.State.ToJson().Text;
            Assert.True(JsonNode.DeepEquals(each["edited"] ?? each["state"], JsonNode.Parse(edited)), edited);
        });
    }

    [Theory]
    [InlineData("leased", 2, "3 of 25")]
    [InlineData("scheduled", 1, "3 (limit: 25 without progress)")]
    [InlineData("succeeded", 0, "3 (limit: 25 without progress)")]
    public void AJobIsShownWithItsConfiguredLimitAfterAStepHasResetItsFailures(string state, int failures, string expected)
    {
        string json = $$"""{"id":"1","queue":"q","state":"{{state}}","attempt":3,"maxAttempts":25,"failures":{{failures}} }""";
        Assert.Equal(expected, HangfireJobs.AttemptOfLimit(JsonSerializer.Deserialize(json, ClientJson.Default.JobInfo)!));
    }

    [Fact]
    public async Task AMovedJobIsRetriedFromAStepAfterItHasDiedInItsOwnQueueDespiteDeadLetters()
    {
        await EnqueueDyingAsync("lettered");
        await SetAsync("letters");
        const string State = """{"failures":{"ship":{"type":"E","message":"m","continued":true}},"after":{"step:unlock":1}}""";
        await WorkAsync("lettered", $"save '{State}'; exit 1");
        Assert.Equal(
            "1 job",
            (await cluster.CommandAsync("jobs", "move", "lettered", "--state", "dead", "--to", "letters")).Ok()
        );
        Assert.Matches("move the job back", (await cluster.CommandAsync(await RetryAsync("letters", "ready"))).Error);

        await cluster.CommandAsync("jobs", "move", "letters", "--to", "lettered");
        await WorkAsync("lettered", "exit 1");
        JsonElement retried = await cluster.JsonAsync(await RetryAsync("lettered", "dead"));
        Assert.Equal("{}", retried.GetProperty("resumeState").GetRawText());

        async Task SetAsync(string deadLetterQueue)
        {
            using var http = new HttpClient { BaseAddress = cluster.Http(1) };
            using HttpResponseMessage response = await http.PatchAsJsonAsync("v1/queues/lettered", new { deadLetterQueue });
            response.EnsureSuccessStatusCode();
        }

        async Task<string[]> RetryAsync(string queue, string state)
        {
            JsonElement job = await cluster.JsonAsync("jobs", queue, "--state", state);
            return ["job", "retry", job.GetProperty("id").GetString()!, "--from-step", "ship"];
        }
    }

    [Fact]
    public async Task ARetryFromAStepNeedsADeadJobWithAKnownStateThatHasNotChanged()
    {
        string id = await EnqueueDyingAsync("from-step");
        string[] retry = ["job", "retry", id, "--from-step", "ship"];
        Assert.Matches("must be dead", (await cluster.CommandAsync(retry)).Error);
        await WorkAsync("from-step", """save '{"failures":{"ship":{"type":"E","message":"m"}}}'; exit 1""");
        Assert.Matches("requires --from-step", (await cluster.CommandAsync("job", "retry", id, "--force")).Error);
        JobInfo stale = (await cluster.JsonAsync("job", id)).Deserialize(ClientJson.Default.JobInfo)!;
        Assert.Equal("{}", (await cluster.JsonAsync(retry)).GetProperty("resumeState").GetRawText());

        await WorkAsync("from-step", """save '{"failures":{"ship":{"type":"E","message":"m"}},"newer":{"a":1}}'; exit 1""");
        Assert.Matches("newer client", (await cluster.CommandAsync(retry)).Error);
        using var client = new RaftQueueClient(cluster.Http(1));
        RaftQueueException error = await Assert.ThrowsAnyAsync<RaftQueueException>(() =>
            client.RetryWithStateAsync(stale, new JsonText("{}"))
        );
        Assert.Equal("version_mismatch", error.Code);
    }
}
