using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests that a token which is sent in place of a name reaches neither the logs nor the state.</summary>
public sealed class RedactionTests
{
    private const string Previous = "previous/token+of+the/tests==";

    [Theory]
    [InlineData(SecuredCluster.AdminToken, "the-admin-token")]
    [InlineData(Previous, "previous")]
    public async Task AConfiguredTokenIsRedacted(string token, string start)
    {
        await using var cluster = new SecuredCluster();
        cluster.Settings["PreviousAdminToken"] = Previous;
        await cluster.InitializeAsync();
        (ApiClient admin, string escaped) = (cluster.Admin, Uri.EscapeDataString(token));

        Assert.Equal("not_found", await admin.OutcomeAsync($"DELETE /v1/tokens/{escaped}"));
        await admin.As(null).SendAsync($"DELETE /v1/tokens/{escaped}");
        await admin.SendAsync($"DELETE /v1/tokens/t?older={escaped}");
        await admin.SendAsync($"DELETE /v1/tokens/{new string('x', 474)}{escaped}"); // crosses the length limit
        Assert.Equal("invalid_request", await admin.OutcomeAsync("POST /v1/tokens", ApiClient.TokenBody(token, "read")));
        await admin.SqsAsync("PurgeQueue", $$"""{"QueueUrl":"{{SecuredCluster.AdminToken}}"}""");
        using FaktoryClient faktory = await admin.ConnectAsync();
        await faktory.RequestAsync($"QUEUE UNKNOWN {token}");

        List<JsonNode> entries = await admin.AuditAsync();
        Assert.Equal(2, entries.Count(static entry => (string?)entry["action"] == "DELETE /v1/tokens/***"));
        string backup = Encoding.Latin1.GetString((await admin.SendAsync("GET /v1/cluster/backup")).Body);
        Assert.All([.. entries.Select(static entry => entry.ToJsonString()), .. cluster.Log.Lines, backup], text =>
            Assert.DoesNotContain(start, text, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task ASecretCannotBeTheNameOfAToken()
    {
        await using var cluster = new SecuredCluster();
        await cluster.InitializeAsync();
        foreach (string name in new[] { SecuredCluster.AdminToken, (await cluster.Admin.CreateTokenAsync("web", "read")).Token! })
            Assert.Equal(
                "invalid_request",
                await cluster.Admin.OutcomeAsync("POST /v1/tokens", ApiClient.TokenBody(name, "read"))
            );
    }
}
