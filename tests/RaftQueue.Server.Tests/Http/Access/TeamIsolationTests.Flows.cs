using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.Http.Access;

public sealed partial class TeamIsolationTests
{
    [Fact]
    public async Task AFlowEndsAtAnotherTeamsJob()
    {
        string first = await teams.EnqueueAsync(Red, teams.NewQueue(0), new { });
        string hidden = await teams.EnqueueAsync(
            Teams.Admin,
            teams.NewQueue(1, prefix: "green"),
            new { type = Teams.Marker, dependsOn = List(first) }
        );
        string last = await teams.EnqueueAsync(Teams.Admin, teams.NewQueue(0), new { dependsOn = List(hidden) });

        Assert.Equal(3, (await teams.OkAsync(Teams.Admin, $"GET /v1/jobs/{first}/flow"))["jobs"]!.AsArray().Count);
        foreach (string own in List(first, last))
        {
            JsonNode flow = await teams.OkAsync(Red, $"GET /v1/jobs/{own}/flow");
            Assert.Equal(own, (string?)Assert.Single(flow["jobs"]!.AsArray())!["id"]);
            Assert.DoesNotContain(hidden, flow.ToJsonString(), StringComparison.Ordinal);
            Assert.Null(flow["truncated"]);
        }
    }

    [Fact]
    public async Task ARemovedJobDoesNotLeadToAnotherTeamsJobs()
    {
        string removed = await teams.EnqueueAsync(Red, teams.NewQueue(0), new { keepMs = 0 });
        string own = await teams.EnqueueAsync(Red, teams.NewQueue(0), new { dependsOn = List(removed) });
        string hidden = await teams.EnqueueAsync(
            Teams.Admin,
            teams.NewQueue(1, prefix: "green"),
            new { type = Teams.Marker, dependsOn = List(removed) }
        );
        await teams.EnqueueAsync(Teams.Admin, teams.NewQueue(0), new { dependsOn = List(hidden) });
        await teams.OkAsync(Red, $"DELETE /v1/jobs/{removed}");

        JsonNode all = await teams.OkAsync(Teams.Admin, $"GET /v1/jobs/{own}/flow");
        Assert.Equal(3, all["jobs"]!.AsArray().Count);
        Assert.DoesNotContain(removed, all.ToJsonString(), StringComparison.Ordinal);
        JsonNode flow = await teams.OkAsync(Red, $"GET /v1/jobs/{own}/flow");
        Assert.Equal(own, (string?)Assert.Single(flow["jobs"]!.AsArray())!["id"]);
        Assert.DoesNotContain(hidden, flow.ToJsonString(), StringComparison.Ordinal);
    }
}
