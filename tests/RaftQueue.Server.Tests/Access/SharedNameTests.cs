using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests that the names of limits and schedules, which all teams share, must match a token's patterns.</summary>
public sealed class SharedNameTests(SecuredCluster cluster) : IClassFixture<SecuredCluster>
{
    private readonly ApiClient _admin = cluster.Admin;

    [Theory]
    [InlineData("POST /v1/queues/$queue/jobs", """{"limits":["q-own","$limit"]}""")]
    [InlineData("POST /v1/queues/$queue/jobs", """{"jobs":[{"limits":["q-own"]},{},{"limits":["$limit"]}]}""")]
    [InlineData("POST /v1/queues/$queue/jobs", """{"unique":{"key":"k","onConflict":"replace"},"limits":["$limit"]}""")]
    [InlineData("POST /v1/leases/ack", """{"acks":[{"token":"$lease","then":[{"queue":"$queue","limits":["$limit"]}]}]}""")]
    [InlineData("POST /v1/leases/nack", """{"nacks":[{"token":"$lease","then":[{"queue":"$queue","limits":["$limit"]}]}]}""")]
    [InlineData(
        "POST /v1/leases",
        """{"queues":["$queue"],"finish":{"acks":[{"token":"$lease","then":[{"queue":"$queue","limits":["$limit"]}]}]}}"""
    )]
    [InlineData("PUT /v1/schedules/$queue", """{"everyMs":86400000,"queue":"$queue","job":{"limits":["$limit"]}}""")]
    [InlineData("PUT /v1/queues/$queue", """{"defaults":{"limits":["$limit"]}}""")]
    [InlineData("PATCH /v1/queues/$queue", """{"defaults":{"limits":["q-own","$limit"]}}""")]
    [Trait("Category", "Long")]
    public async Task ATokenCanNameOnlyItsOwnLimits(string request, string body)
    {
        string queue = cluster.NewQueue(1);
        ApiClient team = await _admin.CreateTokenAsync(queue, "read enqueue work operate", "q-*");
        await team.OkAsync($"POST /v1/queues/{queue}/jobs", "{}");
        JsonNode leased = await team.OkAsync("POST /v1/leases", $$"""{"queues":["{{queue}}"]}""");
        string Expand(string text, string limit) =>
            text.Replace("$queue", queue, StringComparison.Ordinal)
                .Replace("$lease", (string)leased["jobs"]![0]!["lease"]!["token"]!, StringComparison.Ordinal)
                .Replace("$limit", limit, StringComparison.Ordinal);
        string before = (await team.SendAsync($"GET /v1/queues/{queue}")).Text;

        Assert.Equal("forbidden", await team.OutcomeAsync(Expand(request, ""), Expand(body, "theirs")));

        Assert.Equal(before, (await team.SendAsync($"GET /v1/queues/{queue}")).Text);
        await team.OkAsync(Expand(request, ""), Expand(body, "q-stripe"));
    }

    [Fact]
    public async Task AnOperatorKeepsASharedLimitThatAnAdministratorAdded()
    {
        string path = $"/v1/queues/{cluster.NewQueue()}";
        ApiClient team = await _admin.CreateTokenAsync("sharing", "operate enqueue", "q-*");
        await _admin.OkAsync($"PUT {path}", """{"defaults":{"limits":["shared"]}}""");

        await team.OkAsync($"PATCH {path}", """{"maxJobs":5}""");
        JsonNode queue = await team.OkAsync($"PUT {path}", """{"defaults":{"limits":["q-own","shared"]}}""");
        await team.OkAsync($"POST {path}/jobs", "{}");

        Assert.Equal("""{"defaults":{"limits":["q-own","shared"]}}""", queue["settings"]!.ToJsonString());
        Assert.Equal("forbidden", await team.OutcomeAsync($"PATCH {path}", """{"defaults":{"limits":["shared","theirs"]}}"""));
        Assert.Equal("forbidden", await team.OutcomeAsync("PUT /v1/queues/q-other", """{"defaults":{"limits":["shared"]}}"""));
    }

    [Fact]
    public async Task ATokenCanChangeOnlySchedulesWithItsOwnNames()
    {
        ApiClient team = await _admin.CreateTokenAsync("scheduling", "read operate", "q-*");
        Assert.Equal("forbidden", await team.OutcomeAsync("PUT /v1/schedules/nightly", MatrixResources.Schedule));
        await _admin.OkAsync("PUT /v1/schedules/nightly", MatrixResources.Schedule);

        foreach (string verb in new[] { "pause", "resume", "run" })
            Assert.Equal("forbidden", await team.OutcomeAsync($"POST /v1/schedules/nightly/{verb}"));
        Assert.Equal("forbidden", await team.OutcomeAsync("DELETE /v1/schedules/nightly"));

        await team.OkAsync("GET /v1/schedules/nightly");
        await team.OkAsync("PUT /v1/schedules/q-nightly", MatrixResources.Schedule);
    }
}
