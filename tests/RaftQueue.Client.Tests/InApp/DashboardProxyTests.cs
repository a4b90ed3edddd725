using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftQueue.AspNetCore;

namespace RaftQueue.Client.Tests;

/// <summary>Serves the dashboard at /jobs, and at /team with a restricted token and one unreachable node.</summary>
public sealed class DashboardProxyTests : IAsyncLifetime, IDisposable
{
    private readonly Scratch _scratch = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false });
    private WebApplication _app = null!;
    private DashboardAccess _access = new()
    {
        CanOperate = true,
        Queues = ["mail*"],
        UserName = "Zoë for Ada",
    };
    private string? _teamToken;

    private RaftQueueClient Client => _app.Services.GetRequiredService<RaftQueueClient>();

    public async Task InitializeAsync()
    {
        WebApplicationBuilder builder = CreateBuilder();
        builder.AddRaftQueueNode(_scratch.Directory, node => node.AcceptDataLoss = true);
        builder.Services.AddKeyedSingleton("team", (_, _) =>
            new RaftQueueClient(
                new RaftQueueClientOptions { Servers = [new("http://127.0.0.1:1"), .. Client.Api.Servers], Token = _teamToken }
            )
        );
        _app = builder.Build();
        _app.MapRaftQueueDashboard("/jobs").AllowAnonymous();
        _app.MapGroup("/tenants/{tenant}")
            .MapRaftQueueDashboard("/jobs", options =>
                (options.AccessProvider, options.ApplicationUrl) = (AccessOfTenantAsync, "~/admin")
            )
            .AllowAnonymous();
        _app.MapRaftQueueDashboard("/team", options => (options.ClientName, options.ApplicationUrl) = ("team", null))
            .AllowAnonymous();
        await _app.StartAsync();
        _http.BaseAddress = new Uri($"{_app.Urls.Single()}/jobs/v1/");
    }

    public async Task DisposeAsync() => await _app.DisposeAsync();

    public void Dispose()
    {
        _http.Dispose();
        _scratch.Dispose();
    }

    [Fact]
    public async Task AnOperatorReachesOnlyTheGrantedQueuesAndIsNamedInTheAuditLog()
    {
        string own = (await Client.EnqueueAsync("mail", "Ada")).Id;
        string other = (await Client.EnqueueAsync("billing", "secret")).Id;
        foreach (string path in new[] { "", "/logs", "/flow", "/dependencies" })
            Assert.Equal(403, await StatusAsync($"GET jobs/{other}{path}"));
        foreach (string request in new[] { $"DELETE jobs/{other}", "POST queues/billing/purge", "GET audit" })
            Assert.Equal(403, await StatusAsync(request));
        Assert.Equal(403, await StatusAsync("POST jobs/bulk", """{"action":"move","filter":{"queue":"mail"},"to":"billing"}"""));
        foreach (string list in new[] { "queues", "jobs", "stats", "throughput" })
            Assert.DoesNotContain("billing", await _http.GetStringAsync(list), StringComparison.Ordinal);
        Assert.Equal(200, await StatusAsync($"DELETE jobs/{own}"));
        Assert.Equal(JobState.Ready, (await Client.GetJobAsync(other))!.State);

        _access = new();
        var entry = (await _http.GetReplyAsync("audit")).Json["entries"]![0]!;
        Assert.Equal(
            ("Zoë for Ada", "AdminToken", "127.0.0.1"),
            ((string?)entry["user"], (string?)entry["token"], (string?)entry["address"])
        );
    }

    [Fact]
    public async Task ReadingPayloadsOperatingAndEditingAreSeparatePermissions()
    {
        string job = $"jobs/{(await Client.EnqueueAsync("mail", "secret")).Id}";
        async Task<int[]> TryAllAsync() =>
            [
                await StatusAsync($"PATCH {job}", """{"delayMs":0}"""),
                await StatusAsync($"PATCH {job}", """{"payload":1}"""),
                await StatusAsync("PUT schedules/mail", """{"queue":"mail","cron":"0 0 1 1 *"}"""),
                await StatusAsync("PATCH queues/mail", """{"defaults":{"headers":{"a":"b"}}}"""),
                await StatusAsync("PATCH queues/mail", """{"defaults":null}"""),
                await StatusAsync("PATCH queues/mail", """{"defaults":{"timeoutMs":null}}"""),
            ];
        _access = new() { CanReadPayloads = false };
        Assert.DoesNotContain("secret", await _http.GetStringAsync(job), StringComparison.Ordinal);
        Assert.Equal("403 403 403 403 403 403", string.Join(' ', await TryAllAsync()));
        _access = new() { CanOperate = true };
        Assert.Contains("secret", await _http.GetStringAsync(job), StringComparison.Ordinal);
        Assert.Equal("200 403 403 403 403 200", string.Join(' ', await TryAllAsync()));
        _access = _access with { CanEdit = true };
        Assert.Equal("200 200 201 200 200 200", string.Join(' ', await TryAllAsync()));
    }

    [Fact]
    public async Task AScheduleIsSearchedBackfilledAndWrittenConditionally()
    {
        const string Monthly = """{"queue":"mail","everyMonths":1,"startAt":"2024-01-31T09:00:00Z"}""";
        const string Range = """{"from":"2024-01-01T00:00:00Z","to":"2024-03-01T00:00:00Z"}""";
        _access = _access with { CanEdit = true };
        Assert.Equal(201, await StatusAsync("PUT schedules/mail-7", Monthly, ("If-None-Match", "*")));
        Assert.Equal(412, await StatusAsync("PUT schedules/mail-7", Monthly, ("If-None-Match", "*")));
        foreach ((string query, int found) in new[] { ("prefix=mail-&queue=mail", 1), ("prefix=mail-8", 0), ("queue=mail2", 0) })
            Assert.Equal(found, (await _http.GetReplyAsync($"schedules?{query}")).Json["schedules"]!.AsArray().Count);

        string etag = (await _http.GetReplyAsync("schedules/mail-7")).Header("ETag")!;
        _access = _access with { CanEdit = false };
        Assert.Equal(412, await StatusAsync("POST schedules/mail-7/backfill", Range, ("If-Match", "\"1\"")));
        Assert.Equal(201, await StatusAsync("POST schedules/mail-7/backfill", Range, ("If-Match", etag)));
        _access = new();
        Assert.Equal(403, await StatusAsync("POST schedules/mail-7/backfill", Range));
    }

    [Theory]
    [InlineData(false, 403)]
    [InlineData(true, 200)]
    public async Task OnlyAUserWhoCanEditReplacesAResumeState(bool canEdit, int status)
    {
        string id = (await Client.EnqueueAsync("mail", "secret")).Id;
        await Client.CancelAsync(id);
        _access = new() { CanOperate = true, CanEdit = canEdit };
        _http.DefaultRequestHeaders.Add("If-Match", "\"2\"");
        Assert.Equal(status, await StatusAsync($"POST jobs/{id}/retry", """{"resumeState":1}"""));
    }

    [Fact]
    public async Task AUserNeverHasMoreRightsThanTheApplicationsToken()
    {
        Reply created = await Client.Api.Http.PostAsync(
            $"{Client.Api.Servers[0]}v1/tokens",
            """{"name":"team","roles":["read"],"queues":["mail-eu*","mail","b*"]}"""
        );
        _teamToken = (string?)created.Json["token"];
        Assert.EndsWith(
            """roles":["read"],"queues":["mail-eu*","mail"],"payloads":false}""",
            await _http.GetStringAsync("/team/v1/session"),
            StringComparison.Ordinal
        );
        Assert.Equal(403, await StatusAsync("POST /team/v1/queues/mail/pause"));
        _access = new() { Queues = ["other"] };
        Assert.Equal(403, await StatusAsync("GET /team/v1/queues"));
    }

    [Fact]
    public async Task OneUsersDenialsDoNotHideAnothersInTheAuditLog()
    {
        for (int i = 0; i < 35; i++)
            await StatusAsync($"POST queues/other{i}/pause");
        _access = new() { UserName = new string('語', 60) };
        await StatusAsync("POST queues/other/pause");
        Assert.StartsWith(
            "語語",
            (string?)(await _http.GetReplyAsync("audit")).Json["entries"]![0]!["user"],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task ARequestThatHasLostItsUserIsRejected() =>
        Assert.Equal(400, (await Client.Api.Http.GetReplyAsync($"{Client.Api.Servers[0]}as-user/v1/queues")).Status);

    [Fact]
    [Trait("Category", "Long")]
    public async Task EveryShardOfAClusterEnforcesTheUsersQueues()
    {
        using var node = new ServedNode(1) { Settings = { ["Shards"] = "4" } };
        await ServedNode.StartClusterAsync(node);
        WebApplicationBuilder builder = CreateBuilder();
        builder.Services.AddRaftQueue(node.Http);
        await using WebApplication app = builder.Build();
        app.MapRaftQueueDashboard("/").AllowAnonymous();
        await app.StartAsync();
        foreach (string queue in Enumerable.Range(0, 8).SelectMany(n => new[] { $"mail{n}", $"other{n}" }))
        {
            string id = (await app.Services.GetRequiredService<RaftQueueClient>().EnqueueAsync(queue, "Ada")).Id;
            Assert.Equal(queue[0] == 'm' ? 200 : 403, await StatusAsync($"DELETE {app.Urls.Single()}/v1/jobs/{id}"));
        }
    }

    [Fact]
    public async Task OnlyTheDashboardsOwnRequestsAreForwarded()
    {
        Assert.Equal("./jobs/", (await _http.GetReplyAsync("/jobs")).Header("Location"));
        Assert.NotNull((await _http.GetReplyAsync("/jobs/")).Header("Content-Security-Policy"));
        foreach (string request in new[] { "GET tokens", "GET cluster/backup", "POST leases", "POST queues/mail/jobs" })
            Assert.Equal(404, await StatusAsync(request));
        Assert.Equal((405, 405), (await StatusAsync("POST session"), await StatusAsync("POST /jobs/")));
        Assert.Equal(400, await StatusAsync("GET queues/mail%2Fdead%2Freasons"));
        Assert.Equal(200, await StatusAsync("GET jobs/count?state=dead&action=retry"));
        Assert.Equal(403, await StatusAsync("GET audit", header: ("RaftQueue-Act-As", "eve;read;*;true")));
        foreach (var header in new[] { ("Origin", "http://example.org"), ("Origin", "null"), ("Sec-Fetch-Site", "same-site") })
            Assert.Equal(403, await StatusAsync("GET queues", header: header));
        Assert.Equal(200, await StatusAsync("GET queues", header: ("Origin", _app.Urls.Single())));
    }

    [Theory]
    [InlineData("mail", 200)]
    [InlineData("billing", 403)]
    [InlineData("none", 403)]
    [InlineData("throws", 500)]
    [InlineData("null", 500)]
    [InlineData("billing,mail", 500)]
    public async Task TheCallbackDecidesFromTheRequestExceptForStaticFiles(string tenant, int status)
    {
        string id = (await Client.EnqueueAsync("mail", "Ada")).Id;
        Assert.Equal(status, await StatusAsync($"DELETE /tenants/{tenant}/jobs/v1/jobs/{id}"));
        Assert.Equal(status == 200 ? JobState.Cancelled : JobState.Ready, (await Client.GetJobAsync(id))!.State);
        Assert.Equal(200, await StatusAsync($"GET /tenants/{tenant}/jobs/assets/app.js"));
    }

    [Fact]
    public async Task TheLinkToTheApplicationIsRelativeToTheDashboard()
    {
        foreach ((string path, string? url) in new[] { ("/jobs", "../"), ("/tenants/a/jobs", "../../../admin"), ("/team", null) })
            Assert.Equal(url, (string?)(await _http.GetReplyAsync($"{path}/v1/application")).Json["url"]);
    }

    [Fact]
    public async Task ANameReachesTheNodeAsOneSegment()
    {
        await Client.EnqueueAsync("mail", "Ada");
        Assert.InRange(await StatusAsync("PUT limits/mail:*", """{"concurrency":1}"""), 200, 201);
        Assert.Equal(204, await StatusAsync("DELETE limits/mail%3A%2A"));
        foreach (string name in new[] { "mail%3F", "mail%23", "mail%20" })
            Assert.Equal(404, await StatusAsync($"GET queues/{name}"));
        foreach (string name in new[] { "..%5Ctokens", "%252E%252E" })
            Assert.Equal(400, await StatusAsync($"GET queues/{name}"));
        Assert.Equal(400, await StatusAsync("GET /jobs/assets/..%2F..%2Fv1%2Ftokens"));
    }

    [Fact]
    public async Task TheApplicationDoesNotStartWithoutAChoiceOfAuthorization()
    {
        await using WebApplication app = CreateBuilder().Build();
        app.MapRaftQueueDashboard("/jobs");
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => app.StartAsync());
        Assert.Contains("Call RequireAuthorization", failure.Message, StringComparison.Ordinal);
    }

    private static async ValueTask<DashboardAccess> AccessOfTenantAsync(HttpContext context)
    {
        await Task.Yield();
        return context.Request.RouteValues["tenant"] switch
        {
            "throws" => throw new IOException("The database is down."),
            "null" => null!,
            "none" => new() { Queues = [] },
            var tenant => new() { CanOperate = true, Queues = [$"{tenant}*"] },
        };
    }

    private WebApplicationBuilder CreateBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.Configure<RaftQueueDashboardOptions>(options => options.AccessProvider = _ => new(_access));
        return builder;
    }

    private async Task<int> StatusAsync(string line, string? json = null, (string Name, string Value)? header = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Parse(line.Split(' ')[0]), line.Split(' ')[1]);
        request.Content = json is null ? null : new StringContent(json, Encoding.UTF8, "application/json");
        if (header is var (name, value))
            request.Headers.Add(name, value);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return (int)response.StatusCode;
    }
}
