using System.Text.Json.Nodes;
using RaftQueue.Jobs;
using RaftQueue.JobService;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests tokens and the audit log across restarts, restores, upgrades and interrupted requests.</summary>
public sealed class TokenDurabilityTests : IAsyncLifetime
{
    private readonly SecuredCluster _cluster = new();

    private ApiClient Admin => _cluster.Admin;

    private NodeServices Services => _cluster.HostOf(1).Server.Services;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    [Trait("Category", "Long")]
    public async Task TokensRevocationsAndTheAuditLogSurviveARestartACheckpointAndARestore()
    {
        await _cluster.InitializeAsync();
        ApiClient kept = await Admin.CreateTokenAsync("kept", "enqueue", "q-*");
        ApiClient revoked = await Admin.CreateTokenAsync("revoked", "admin");
        Caller revokedCaller = Services.Access.FindBySecret(revoked.Token)!;
        string cookie = await kept.SignInAsync();
        await Admin.OkAsync("DELETE /v1/tokens/revoked");
        string[] audit = await ReadAuditAsync();
        Assert.Equal(3, audit.Length);

        await _cluster.RestartAsync();
        await AssertUnchangedAsync();
        await Admin.OkAsync("POST /v1/cluster/checkpoint");
        await _cluster.RestartAsync();
        await AssertUnchangedAsync();
        await _cluster.RestoreAsync((await Admin.SendAsync("GET /v1/cluster/backup")).Body, clusterId: "restored");
        await AssertUnchangedAsync();

        ApiClient added = await Admin.CreateTokenAsync("added", "admin");
        Caller addedCaller = Services.Access.FindBySecret(added.Token)!;
        Assert.False(await IsRevokedInSecondShardAsync(addedCaller));
        await Admin.OkAsync("DELETE /v1/tokens/added");
        Assert.True(await IsRevokedInSecondShardAsync(addedCaller));

        async Task AssertUnchangedAsync()
        {
            Assert.Equal(audit, (await ReadAuditAsync())[..audit.Length]);
            Assert.Equal("kept", (string?)Assert.Single(await Admin.ListAsync("/v1/tokens", "tokens"))["name"]);
            Assert.Equal("ok", await Admin.As(kept.Token).OutcomeAsync($"POST /v1/queues/{_cluster.NewQueue(1)}/jobs", "{}"));
            Assert.Equal("forbidden", await Admin.As(kept.Token).OutcomeAsync("POST /v1/queues/other/jobs", "{}"));
            Assert.Equal("+OK", await Admin.As(kept.Token).HelloAsync());
            Assert.Equal("ok", await Admin.As(null).OutcomeAsync("GET /v1/session", null, ("Cookie", cookie)));
            Assert.Equal("unauthorized", await Admin.As(revoked.Token).OutcomeAsync("GET /v1/queues"));
            Assert.Equal("-ERR Invalid password", await Admin.As(revoked.Token).HelloAsync());
            Assert.True(await IsRevokedInSecondShardAsync(revokedCaller));
        }

        async Task<string[]> ReadAuditAsync() =>
            [.. (await Admin.AuditOfAsync("AdminToken")).Select(static entry => entry.ToJsonString())];
    }

    [Theory]
    [InlineData("ok", 2)]
    [InlineData("unauthorized", 0, "--without-tokens")]
    [Trait("Category", "Long")]
    public async Task ARestoreIsRecordedAndCanLeaveOutTheTokens(string outcome, int secrets, params string[] options)
    {
        await _cluster.InitializeAsync();
        await Admin.CreateTokenAsync("leaked", "enqueue");
        ApiClient leaked = await Admin.CreateTokenAsync("leaked", "enqueue");
        byte[] backup = (await Admin.SendAsync("GET /v1/cluster/backup")).Body;
        await Admin.OkAsync("DELETE /v1/tokens/leaked");

        await _cluster.RestoreAsync(backup, "restored", options);

        JsonNode newest = (await Admin.AuditAsync())[0];
        Assert.Matches(
            $"^raftqueue restore: state as of .*Z; token secrets restored: {secrets}$",
            $"{newest["action"]}: {newest["detail"]}"
        );
        ApiClient added = await Admin.CreateTokenAsync("added", "enqueue");
        foreach (string queue in new[] { _cluster.NewQueue(0), _cluster.NewQueue(1) })
        {
            Assert.Equal(outcome, await Admin.As(leaked.Token).OutcomeAsync($"POST /v1/queues/{queue}/jobs", "{}"));
            await added.OkAsync($"POST /v1/queues/{queue}/jobs", "{}");
        }
    }

    [Theory]
    [InlineData(SecretChoice.All, "", "not_found")]
    [InlineData(SecretChoice.Older, "?older=true", "wrong_state")]
    [Trait("Category", "Long")]
    public async Task RepeatingAnInterruptedRevocationCompletesIt(SecretChoice choice, string query, string outcome)
    {
        await _cluster.InitializeAsync();
        Caller older = Services.Access.FindBySecret((await Admin.CreateTokenAsync("t", "admin")).Token)!;
        Caller newer = Services.Access.FindBySecret((await Admin.CreateTokenAsync("t", "admin")).Token)!;

        // This is the state after a node has deleted the secret and crashed before it could inform the other shards.
        using var body = new PooledBuffer();
        DeleteTokenCommand.Write(new MessagePackWriter(body), "t"u8, choice);
        CommandOutcome deleted = await _cluster.HostOf(1).Node.SubmitAsync(default(ShardId), CommandType.DeleteToken, body);
        Assert.Equal((OutcomeKind.Applied, ResultCode.Ok), (deleted.Kind, deleted.Code));
        Assert.False(await IsRevokedInSecondShardAsync(older));

        Assert.Equal(outcome, await Admin.OutcomeAsync($"DELETE /v1/tokens/t{query}"));
        Assert.True(await IsRevokedInSecondShardAsync(older));
        Assert.Equal(choice == SecretChoice.All, await IsRevokedInSecondShardAsync(newer));
    }

    /// <summary>Submits a command as a node would that has not applied the first shard's deletion yet.</summary>
    private async Task<bool> IsRevokedInSecondShardAsync(Caller caller)
    {
        try
        {
            await Services.Queues.PauseAsync(caller, Encoding.ASCII.GetBytes(_cluster.NewQueue(shard: 1)), key: null);
            return false;
        }
        catch (AccessDeniedException denied) when (denied.IsRevoked)
        {
            return true;
        }
    }
}
