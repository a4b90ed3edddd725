namespace RaftQueue.Client.Tests;

/// <summary>Tests the calls for tokens and the audit log, and how they are retried.</summary>
public sealed class TokenTests
{
    private const string Permissions = """ "roles":["work"],"queues":["billing-*"],"createdAt":"2026-01-01T00:00:00.000Z" """;
    private const string Created = $$"""{"token":"rq_secret","name":"billing",{{Permissions}}}""";

    private static readonly NewToken Billing = new("billing", [TokenRole.Enqueue, TokenRole.Work], ["billing-*"]);

    [Fact]
    public async Task ACreationThatHadNoEffectIsRetried()
    {
        FakeServers servers = InTurn(FakeServers.Problem(503, "no_leader"), FakeServers.Json(201, Created));
        using RaftQueueClient client = servers.Client();
        Assert.Equal("rq_secret", (await client.Administration.CreateTokenAsync(Billing)).Secret);
        Assert.Equal("""{"name":"billing","roles":["enqueue","work"],"queues":["billing-*"]}""", servers.Requests.Last().Body);
    }

    [Theory]
    [InlineData(504, "outcome_unknown")]
    [InlineData(500, "internal")]
    [InlineData(0, "the connection was reset")]
    public async Task ACreationWithAnUnknownOutcomeIsNotRetried(int status, string code)
    {
        var servers = new FakeServers(_ => status == 0 ? throw new IOException(code) : FakeServers.Problem(status, code));
        using RaftQueueClient client = servers.Client();
        Assert.True(
            (await Assert.ThrowsAsync<RaftQueueException>(() => client.Administration.CreateTokenAsync(Billing))).IsOutcomeUnknown
        );
        Assert.Single(servers.Requests);
    }

    [Fact]
    public async Task ToStringRevealsNoSecret()
    {
        FakeServers servers = InTurn(FakeServers.Json(201, Created));
        RaftQueueClientOptions options = servers.Options() with { Token = "rq_secret" };
        using var client = new RaftQueueClient(options);
        Assert.DoesNotContain(
            "rq_secret",
            $"{await client.Administration.CreateTokenAsync(Billing)} {options}",
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData("", 404, "not_found")]
    [InlineData("?older=true", 409, "wrong_state")]
    [InlineData("?newer=true", 409, "wrong_state")]
    public async Task ARevocationIsCompleteIfItsRetryFindsNothingToRevoke(string query, int status, string code)
    {
        FakeServers servers = InTurn(FakeServers.Problem(504, "outcome_unknown"), FakeServers.Problem(status, code));
        using RaftQueueClient client = servers.Client();
        Task<bool> revocation = query switch
        {
            "" => client.Administration.DeleteTokenAsync("billing"),
            "?older=true" => client.Administration.DeleteOlderSecretAsync("billing"),
            _ => client.Administration.DeleteNewerSecretAsync("billing"),
        };
        Assert.True(await revocation);
        Assert.All(servers.Requests, request =>
            Assert.Equal($"DELETE /v1/tokens/billing{query}", $"{request.Method} {request.Path}")
        );
    }

    [Fact]
    public async Task ARevocationThatNeverHadAnEffectIsNotReportedAsComplete()
    {
        using RaftQueueClient client = InTurn(
                FakeServers.Problem(404, "not_found"),
                FakeServers.Problem(503, "no_leader"),
                FakeServers.Problem(409, "wrong_state")
            )
            .Client();
        Assert.False(await client.Administration.DeleteTokenAsync("billing"));
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() =>
            client.Administration.DeleteOlderSecretAsync("billing")
        );
        Assert.Equal("wrong_state", error.Code);
    }

    [Fact]
    public async Task TokensAreListedFromAllPagesEvenWithAnUnknownRole()
    {
        const string Older = """{"roles":["later"],"queues":["*"],"payloads":true}""";
        using RaftQueueClient client = InTurn(
                FakeServers.Json(200, $$"""{"tokens":[{"name":"a",{{Permissions}}}],"next":"a"}"""),
                FakeServers.Json(200, $$"""{"tokens":[{"name":"b",{{Permissions}},"older":{{Older}}}]}""")
            )
            .Client();
        IReadOnlyList<TokenInfo> tokens = await client.Administration.GetTokensAsync();
        Assert.Equal(["a", "b"], tokens.Select(token => token.Name));
        Assert.Equal([TokenRole.Work], tokens[1].Roles);
        Assert.Equal([TokenRole.Unknown], tokens[1].Older!.Roles);
    }

    private static FakeServers InTurn(params HttpResponseMessage[] responses)
    {
        var remaining = new Queue<HttpResponseMessage>(responses);
        return new FakeServers(_ => remaining.Dequeue());
    }
}
