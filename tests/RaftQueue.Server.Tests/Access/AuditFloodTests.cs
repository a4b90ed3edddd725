using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests that a flood of requests is counted in the audit log, instead of causing a flood of entries.</summary>
public sealed class AuditFloodTests
{
    private const int Requests = 150;

    [Fact]
    [Trait("Category", "Long")]
    public async Task EveryRequestOfAFloodIsCountedInAFewEntries()
    {
        await using var cluster = new SecuredCluster();
        await cluster.InitializeAsync();
        ApiClient team = await cluster.Admin.CreateTokenAsync("flooding", "read operate", "mine*");
        await team.OkAsync("PUT /v1/queues/mine", "{}");
        for (int i = 0; i < Requests; i++)
        {
            await team.OkAsync("POST /v1/queues/mine/purge");
            Assert.Equal("forbidden", await team.OutcomeAsync($"GET /v1/queues/theirs-{i}"));
            Assert.Equal("unauthorized", await team.As("wrong").OutcomeAsync($"GET /path-{i}"));
        }

        await team.OkAsync("POST /v1/queues/mine/pause");
        Assert.Equal("forbidden", await team.OutcomeAsync("GET /v1/tokens"));
        int lines = cluster.Log.Lines.Count(static line => line.Contains("audit:", StringComparison.Ordinal));
        await cluster.RestartAsync(); // A node writes its counts when it stops.

        List<JsonNode> log = await cluster.Admin.AuditAsync();
        foreach (string action in new[] { "POST /v1/queues/mine/purge", "GET /v1/queues/", "GET /path-|various requests" })
        {
            JsonNode[] entries = [.. log.Where(entry => action.Split('|').Any(((string)entry["action"]!).StartsWith))];
            Assert.Equal(Requests, entries.Sum(static entry => (long?)entry["count"] ?? 1));
            Assert.InRange(entries.Length, 1, Requests - 1);
        }

        Assert.Contains(log, static entry => (string?)entry["action"] == "POST /v1/queues/mine/pause");
        Assert.Contains(log, static entry => (string?)entry["action"] == "GET /v1/tokens");
        Assert.InRange(lines, 1, log.Count);
    }

    [Fact]
    public void RepetitionsDoNotUseUpTheBudgetOfTheirKind()
    {
        var throttle = new AuditThrottle();
        Assert.Equal(AuditThrottle.MaxRepetitions, Admit(throttle, 5_000, static _ => Entry("empty")));
        Assert.Equal(1, Admit(throttle, 1, static _ => Entry("important")));

        Assert.Equal([Entry("empty") with { Count = 5_000 - AuditThrottle.MaxRepetitions }], throttle.EndInterval());
        Assert.Equal(1, Admit(throttle, 1, static _ => Entry("empty")));
        Assert.Empty(throttle.EndInterval());
    }

    [Theory]
    [InlineData("ok", AuditThrottle.MaxSuccesses)]
    [InlineData("forbidden", AuditThrottle.MaxFailures)]
    public void EachTokenAndKindHasItsOwnBudget(string outcome, int budget)
    {
        var throttle = new AuditThrottle();
        AuditEntry entry = Entry("") with { Outcome = outcome };
        Assert.Equal(budget, Admit(throttle, 5_000, i => entry with { Action = $"purge {i}", Address = $"10.0.0.{i % 7}" }));
        Assert.Equal(2, Admit(throttle, 2, i => i == 0 ? entry with { Token = "other" } : entry with { Kind = "other" }));

        Assert.Equal([entry with { Action = "purge any", Address = "", Count = 5_000 - budget }], throttle.EndInterval());
    }

    private static AuditEntry Entry(string queue) =>
        new("team", Roles.Operate, "::1", "HTTP", $"purge {queue}", "", "ok") { Kind = "purge" };

    private static int Admit(AuditThrottle throttle, int count, Func<int, AuditEntry> entryOf) =>
        Enumerable.Range(0, count).Count(i => throttle.TryAdmit(entryOf(i), "purge any"));
}
