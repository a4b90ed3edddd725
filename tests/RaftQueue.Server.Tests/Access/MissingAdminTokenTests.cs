using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Jobs;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Server.Tests.Access;

/// <summary>Tests nodes that have no AdminToken although their cluster has access tokens.</summary>
[Trait("Category", "Long")]
public sealed class MissingAdminTokenTests
{
    private const string Remedies = "AdminToken setting.*dev --token.*restore --without-tokens";
    private const string Message = """{"QueueUrl":"mail","MessageBody":"m"}""";
    private const string Push = """PUSH {"jid":"12345678","jobtype":"t","args":[],"queue":"mail"}""";

    private static readonly (string, string) ActAs = ("RaftQueue-Act-As", "ada;read;*;true");

    [Theory]
    [InlineData("false")]
    [InlineData("true")]
    public async Task ARestartedNodeRequiresAnAccessToken(string allowAnonymous)
    {
        await using var cluster = new SecuredCluster();
        await cluster.InitializeAsync();
        string secret = (await cluster.Admin.CreateTokenAsync("web", "read enqueue", "mail")).Token!;
        (cluster.Settings["AdminToken"], cluster.Settings["AllowAnonymous"]) = (null, allowAnonymous);
        await cluster.RestartAsync();
        (ApiClient anonymous, ApiClient web) = (cluster.Admin.As(null), cluster.Admin.As(secret));

        foreach (string request in new[] { "GET /v1/jobs", "GET /v1/cluster", "GET /v1/cluster/backup", "GET /v1/session" })
        {
            Reply denied = await anonymous.SendAsync(request);
            Assert.Equal(401, denied.Status);
            Assert.Matches(Remedies, (string)denied.Json["detail"]!);
        }

        Assert.Equal("unauthorized", await cluster.Admin.OutcomeAsync("GET /v1/jobs"));
        Assert.Equal("unauthorized", await anonymous.OutcomeAsync("GET /v1/jobs", null, ActAs));
        Reply sqs = await anonymous.SqsAsync("SendMessage", Message);
        Assert.Equal("InvalidClientTokenId", ApiClient.SqsOutcomeOf(sqs));
        Assert.Matches(Remedies, sqs.Text);
        using FaktoryClient faktory = await FaktoryClient.DialAsync(anonymous.FaktoryAddress);
        Assert.Matches($"^-ERR .*{Remedies}", await faktory.RequestAsync("""HELLO {"v":2}"""));
        Assert.Null(await faktory.ReadAsync());

        await anonymous.OkAsync("GET /healthz/ready");
        await web.OkAsync("POST /v1/queues/mail/jobs", "{}");
        Assert.Equal("forbidden", await web.OutcomeAsync("POST /v1/queues/other/jobs", "{}"));
        Assert.Equal("ok", ApiClient.SqsOutcomeOf(await web.SqsAsync("SendMessage", Message)));
        await anonymous.OkAsync("GET /v1/queues", null, ("Cookie", await web.SignInAsync()));
        Assert.Null(Classify(""));
        Assert.Equal("web", Classify($"Authorization: Bearer {secret}\r\n")?.ShareName);

        (string Route, string ShareName)? Classify(string header) =>
            PeekedRequest
                .Parse(Encoding.ASCII.GetBytes($"GET /v1/jobs HTTP/1.1\r\n{header}\r\n"))!
                .Classify(cluster.HostOf(1).Server);
    }

    [Fact]
    public async Task AnExpiredTokenCountsUntilARestoreLeavesItOut()
    {
        await using var cluster = new SecuredCluster();
        await cluster.InitializeAsync();
        string body = ApiClient.TokenBody("brief", "read", expiresAt: DateTimeOffset.UtcNow.AddSeconds(5));
        ApiClient brief = cluster.Admin.As((string?)(await cluster.Admin.OkAsync("POST /v1/tokens", body))["token"]);
        await Eventually.TrueAsync(async () => await brief.OutcomeAsync("GET /v1/queues") == "unauthorized");
        byte[] backup = (await cluster.Admin.SendAsync("GET /v1/cluster/backup")).Body;
        cluster.Settings["AdminToken"] = null;

        await cluster.RestoreAsync(backup, "with");
        Assert.Equal("unauthorized", await cluster.Admin.As(null).OutcomeAsync("GET /v1/queues"));
        await cluster.RestoreAsync(backup, "without", "--without-tokens");
        await cluster.Admin.As(null).OkAsync("GET /v1/queues");
    }

    [Fact]
    public async Task TheFirstTokenEndsOpenConnectionsAndTheLastRevocationIsLogged()
    {
        await using var cluster = new SecuredCluster(nodes: 3);
        await cluster.InitializeAsync();
        await cluster.StopAsync(3);
        cluster.Settings["AdminToken"] = null;
        await cluster.StartAsync(3);
        ApiClient anonymous = cluster.AdminAt(3).As(null);
        Assert.Equal(200, (await anonymous.RepeatAsync("GET /v1/queues")).Status);
        using FaktoryClient faktory = await anonymous.ConnectAsync();
        using HttpResponseMessage events = await anonymous.OpenAsync("GET /v1/events", null);
        using HttpResponseMessage usersEvents = await anonymous.OpenAsync("GET /v1/events", null, ActAs);

        await cluster.Admin.RepeatAsync("POST /v1/tokens", ApiClient.TokenBody("web", "read"));

        await Eventually.TrueAsync(() => cluster.HostOf(3).Node.AccessTokens.Tokens.Count > 0);
        Assert.Matches($"^-ERR .*{Remedies}", await faktory.RequestAsync(Push));
        Assert.Null(await faktory.ReadAsync());
        await Task.WhenAll(events.Content.ReadAsStringAsync(), usersEvents.Content.ReadAsStringAsync())
            .WaitAsync(TimeSpan.FromMinutes(1));
        await AwaitLogAsync("restore --without-tokens");

        await cluster.Admin.RepeatAsync("DELETE /v1/tokens/web");
        await AwaitLogAsync("clients need no token");
        Assert.Equal(200, (await anonymous.RepeatAsync("GET /v1/queues")).Status);

        Task AwaitLogAsync(string text) =>
            Eventually.TrueAsync(() => cluster.Log.Lines.Any(line => line.Contains(text, StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ANodeThatHasNotCaughtUpForwardsNoAnonymousRequest(bool isWiped)
    {
        await using var cluster = new SecuredCluster(nodes: 3);
        cluster.Settings["LeaderWaitMs"] = cluster.Settings["RequestTimeoutMs"] = "30000";
        await cluster.InitializeAsync();
        await cluster.StopAsync(3);
        string secret = (string)
            (await cluster.Admin.RepeatAsync("POST /v1/tokens", ApiClient.TokenBody("web", "read"))).Json["token"]!;
        await Task.WhenAll(cluster.StopAsync(1), cluster.StopAsync(2));
        if (isWiped)
            cluster.Wipe(3);
        cluster.Settings["AdminToken"] = null;
        await cluster.StartAsync(3);
        ApiClient anonymous = cluster.AdminAt(3).As(null);
        await anonymous.OkAsync("GET /v1/cluster");
        using FaktoryClient faktory = await anonymous.ConnectAsync();

        // These wait for a leader, so they arrive before the node knows the token.
        Task<string>[] denied =
        [
            anonymous.OutcomeAsync("POST /v1/queues/mail/jobs", "{}"),
            anonymous.OutcomeAsync("GET /v1/jobs"),
            anonymous.OutcomeAsync("GET /v1/jobs", null, ActAs),
            anonymous.OutcomeAsync("GET /v1/leases/waiting"),
        ];
        if (isWiped)
            denied = [.. denied, anonymous.OutcomeAsync($"GET /v1/jobs?tree={new JobId(1, default, 1)}&consistency=stale")];
        Task<Reply>[] sqs =
        [
            anonymous.SqsAsync("SendMessage", Message),
            anonymous.SqsAsync("GetQueueUrl", """{"QueueName":"mail"}"""),
        ];
        Task<string?> push = faktory.RequestAsync(Push);
        Task<string> withToken = anonymous.As(secret).OutcomeAsync("GET /v1/jobs");
        await Eventually.TrueAsync(() =>
            cluster.HostOf(3).RequestsInFlight == denied.Length + 4 || denied.Any(one => one.IsCompleted)
        );
        cluster.Settings["AdminToken"] = SecuredCluster.AdminToken;
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));

        Assert.All(await Task.WhenAll(denied), static outcome => Assert.Equal("unauthorized", outcome));
        Assert.All(await Task.WhenAll(sqs), static reply => Assert.Equal("InvalidClientTokenId", ApiClient.SqsOutcomeOf(reply)));
        Assert.Matches($"^-ERR .*{Remedies}", await push);
        Assert.Equal("ok", await withToken);
        Assert.Empty((await cluster.Admin.RepeatAsync("GET /v1/jobs")).Json["jobs"]!.AsArray());
    }
}
