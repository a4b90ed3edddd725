using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftQueue.Client;
using RaftQueue.Client.Administration;
using RaftQueue.Client.Leases;
using RaftQueue.Client.Workers;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the commands for tokens, and that other commands work with the least role that their task needs.</summary>
[Trait("Category", "Long")]
public sealed class TokenCommandTests(SecuredNode node) : IClassFixture<SecuredNode>, IDisposable
{
    private readonly RaftQueueClient _admin = new(node.Options(SecuredNode.Token));

    public void Dispose() => _admin.Dispose();

    [Fact]
    public async Task ATokenIsCreatedRotatedAndRevoked()
    {
        string first = (
            await AsAdminAsync("tokens create shop --role enqueue --role read --queue shop-* --payloads --expires-in 90d")
        ).Ok();
        Assert.Matches(@"^rq_[\w-]{43}\z", first);
        Run.Result rotation = await AsAdminAsync("tokens rotate shop --json");
        string second = JsonElement.Parse(rotation.Ok()).GetProperty("token").GetString()!;
        Assert.Contains("raftqueue tokens revoke shop --older", rotation.Error, StringComparison.Ordinal);
        const string Permissions = @" +(enqueue,read|read,enqueue) +shop-\* +yes .* in (89d23h|90d) ";
        Assert.Matches($"shop +newer{Permissions}.*\nshop +older{Permissions}", (await AsAdminAsync("tokens")).Ok());
        Assert.Equal((true, true), (await IsValidAsync(first), await IsValidAsync(second)));

        (await AsAdminAsync("tokens revoke shop --older")).Ok();
        Assert.Equal((false, true), (await IsValidAsync(first), await IsValidAsync(second)));
        Assert.Equal(1, (await AsAdminAsync("tokens revoke shop --newer")).Code);
        (await AsAdminAsync("tokens revoke shop")).Ok();
        AssertFails("expired or was revoked", await RunAsync(second, "enqueue shop-mail 1"));
        AssertFails("there is no token shop", await AsAdminAsync("tokens rotate shop"));
        await Run.UntilAsync("the audit log lists the revocation", async () =>
            await _admin
                .Administration.ListAuditEntriesAsync()
                .AnyAsync(entry => entry is { Action: "DELETE /v1/tokens/shop", Outcome: "ok" })
        );
        string audit = (await AsAdminAsync("audit")).Ok();
        Assert.Matches(@"AdminToken +127\.0\.0\.1 +HTTP +DELETE /v1/tokens/shop +ok", audit);
        Assert.Matches(@" - +127\.0\.0\.1 +HTTP +POST /v1/queues/shop-mail/jobs +unauthorized", audit);
    }

    [Fact]
    public async Task AnAdminTokenNeedsNoQueuesAndCanRotateItself()
    {
        string secret = (await AsAdminAsync("tokens create root --role admin")).Ok();
        Assert.NotEqual(secret, (await RunAsync(secret, "tokens rotate root")).Ok());
    }

    [Fact]
    public async Task ABackupNeedsOnlyTheBackupRoleAndItsRestoreNamesTheTokens()
    {
        using var scratch = new Scratch();
        string file = scratch.Path("backup.rq");
        string secret = (await AsAdminAsync("tokens create nightly --role backup")).Ok();
        (await node.CommandAsync(secret, "backup", file)).Ok();
        AssertFails("requires the role read", await RunAsync(secret, "queues"));

        string Config(string name) =>
            UsageTests.Config(scratch, name, Scratch.FreePorts(2), settings =>
                settings["DataDirectory"] = scratch.Path($"data-{name}")
            );
        Run.Result with = await Run.ToEndAsync("restore", file, "--config", Config("with"));
        Run.Result without = await Run.ToEndAsync("restore", "--without-tokens", file, "--config", Config("without"));

        Assert.Equal((0, 0), (with.Code, without.Code));
        Assert.Matches("warning: these access tokens are valid again.*: .*nightly.*--without-tokens", with.Error);
        Assert.Matches("these access tokens were left out: .*nightly", without.Error);
    }

    [Fact]
    public async Task AProducerAndAWorkerNeedOneRoleEach()
    {
        string producer = await CreateAsync("producer", "mail", TokenRole.Enqueue);
        string worker = await CreateAsync("worker", "mail", TokenRole.Work);
        string id = (await RunAsync(producer, "enqueue mail 7")).Ok();
        Assert.Equal($"{id} succeeded", (await RunAsync(worker, "work mail --drain -- cat")).Ok());
        Assert.Matches("payload: +7\nresult: +7", (await RunAsync(producer, $"job {id}")).Ok());
        AssertFails("raftqueue tokens create", await RunAsync(worker, "work payroll -- cat"));

        IServiceCollection services = new ServiceCollection().AddRaftQueue(_ => node.Options(worker));
        services.AddHealthChecks().AddRaftQueue();
        await using ServiceProvider provider = services.BuildServiceProvider();
        Assert.Equal(HealthStatus.Healthy, (await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status);
    }

    [Fact]
    public async Task AForbiddenFollowUpFailsOnlyItsOwnJob()
    {
        using var client = new RaftQueueClient(
            node.Options(await CreateAsync("flow", "flow-*", TokenRole.Enqueue, TokenRole.Work))
        );
        await client.EnqueueBatchAsync(
            "flow-in",
            [.. Enumerable.Range(0, 20).Select(i => NewJob.Of(i) with { MaxAttempts = 1 })]
        );
        var options = new WorkerOptions
        {
            Queues = ["flow-in"],
            Concurrency = 8,
            StopWhenEmpty = true,
        };
        await new Worker(client, options, (run, _) =>
        {
            run.Then(client.ReadPayload<int>(run.Job) == 3 ? "payroll" : "flow-out", new NewJob());
            return Task.FromResult(JobOutcome.Done());
        }).RunAsync(CancellationToken.None).WaitAsync(Run.DefaultTimeout);
        JobInfo failed = await _admin
            .Administration.ListJobsAsync(new JobFilter { Queue = "flow-in" })
            .SingleAsync(job => job.State != JobState.Succeeded);
        Assert.Equal("3", failed.Payload?.Text);
        Assert.StartsWith("A follow-up job was rejected: forbidden", failed.Error, StringComparison.Ordinal);
        Assert.Equal(19, (await _admin.Administration.GetQueueAsync("flow-out"))!.Counts.Ready);
    }

    [Fact]
    public async Task TheBenchmarkNeedsNoReadRole() =>
        (await RunAsync(await CreateAsync("bench", "bench", TokenRole.Enqueue, TokenRole.Work), "bench cycle --jobs 2")).Ok();

    [Fact]
    public async Task AChangeIsConfirmedWithoutTheReadRole()
    {
        string token = await CreateAsync("operator", "reports", TokenRole.Operate);
        string id = (await _admin.EnqueueAsync("reports", new NewJob())).Id;
        await _admin.PutScheduleAsync("reports", new NewSchedule("reports") { Every = TimeSpan.FromDays(7) });
        Assert.Equal("reports paused", (await RunAsync(token, "queues pause reports")).Ok());
        Assert.Contains(
            "\"concurrency\":5",
            (await RunAsync(token, "queues set reports --concurrency 5 --json")).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"state\":\"cancelled\"",
            (await RunAsync(token, $"job cancel {id} --json")).Ok(),
            StringComparison.Ordinal
        );
        Assert.Contains(
            "\"paused\":true",
            (await RunAsync(token, "schedules pause reports --json")).Ok(),
            StringComparison.Ordinal
        );
        (await RunAsync(token, "queues purge reports")).Ok();
    }

    [Fact]
    public async Task AHiddenPayloadIsShownAsHiddenAndIsNotErased()
    {
        string token = await CreateAsync("support", "salaries", TokenRole.Read, TokenRole.Operate);
        NewJob job = NewJob.Of("confidential");
        string id = (await _admin.EnqueueAsync("salaries", job)).Id;
        await _admin.PutScheduleAsync("salaries", new NewSchedule("salaries") { Every = TimeSpan.FromDays(30), Job = job });
        Assert.Matches("payload: +hidden", (await RunAsync(token, $"job {id}")).Ok());
        Assert.Matches("payload: +hidden", (await RunAsync(token, "schedules show salaries")).Ok());
        Run.Result update = await RunAsync(token, "schedules set salaries --every 31d");
        Assert.Contains(
            "confidential",
            (await _admin.Administration.GetScheduleAsync("salaries"))!.Job?.Text,
            StringComparison.Ordinal
        );
        AssertFails("--payloads", update);
    }

    [Theory]
    [InlineData("blind", TokenRole.Operate)]
    [InlineData("reading", TokenRole.Operate, TokenRole.Read)]
    public async Task ATokenThatCannotSeeTheStepsLearnsTheFlagThatClearsThem(string queue, params TokenRole[] roles)
    {
        string id = (await _admin.EnqueueAsync(queue, new NewJob())).Id;
        JobInfo job = Assert.Single(await _admin.Leases.LeaseAsync(new LeaseRequest([queue])));
        await _admin.Leases.ReleaseAsync(new Release(job.Lease!.Token!) { ResumeState = JsonText.Parse("1") });
        string secret = await CreateAsync(queue, queue, roles);
        AssertFails("add --clear-resume-state", await RunAsync(secret, $"job change {id} 2"));
        (await RunAsync(secret, $"job change {id} 2 --clear-resume-state")).Ok();
    }

    private static void AssertFails(string text, Run.Result result)
    {
        Assert.Contains(text, result.Error, StringComparison.Ordinal);
        Assert.Equal(1, result.Code);
    }

    private async Task<string> CreateAsync(string name, string queues, params TokenRole[] roles) =>
        (await _admin.Administration.CreateTokenAsync(new NewToken(name, roles, [queues]))).Secret;

    private async Task<bool> IsValidAsync(string secret)
    {
        using var client = new RaftQueueClient(node.Options(secret));
        try
        {
            await client.EnqueueAsync("shop-mail", new NewJob());
            return true;
        }
        catch (RaftQueueException exception) when (exception.Code == "unauthorized")
        {
            return false;
        }
    }

    private Task<Run.Result> AsAdminAsync(string command) => RunAsync(SecuredNode.Token, command);

    private Task<Run.Result> RunAsync(string token, string command) => node.CommandAsync(token, command.Split(' '));
}
