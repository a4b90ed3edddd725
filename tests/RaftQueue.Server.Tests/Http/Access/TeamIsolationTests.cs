using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http.Access;

/// <summary>
/// Attacks one team's jobs with another team's token. Every response is checked for the victim's data, and after every test the
/// victim's jobs, queue and schedule must be unchanged.
/// </summary>
public sealed partial class TeamIsolationTests(TeamIsolationTests.Teams teams)
    : IClassFixture<TeamIsolationTests.Teams>,
        IAsyncLifetime
{
    private string Red => teams.Red;

    private string Blue => teams.Queue;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => Assert.Equal(teams.InitialState, await teams.ReadStateAsync());

    [Fact]
    public async Task AnotherTeamsJobCannotBeReadOrChangedByItsId()
    {
        foreach (string job in teams.Jobs)
        {
            foreach (string rest in List("", "?consistency=stale", "?waitMs=60000", "/dependencies", "/flow"))
                await ForbiddenAsync($"GET /v1/jobs/{job}{rest}");
            await ForbiddenAsync($"HEAD /v1/jobs/{job}");
            await ForbiddenAsync($"GET /v1/jobs/{job}/logs");
            await ForbiddenAsync($"DELETE /v1/jobs/{job}");
            await ForbiddenAsync($"POST /v1/jobs/{job}/retry");
            await ForbiddenAsync($"PATCH /v1/jobs/{job}", new { priority = 9 });
        }
    }

    [Fact]
    public async Task AnotherTeamsQueueCannotBeNamed()
    {
        string own = teams.NewQueue(1);
        foreach (
            string path in List($"queues/{Blue}", $"queues/{Blue}/dead/reasons", $"jobs?queue={Blue}", $"events?queue={Blue}")
        )
            await ForbiddenAsync($"GET /v1/{path}");
        foreach (string action in List("jobs", "pause", "resume", "purge", "redrive"))
            await ForbiddenAsync($"POST /v1/queues/{Blue}/{action}", new { });
        await ForbiddenAsync($"DELETE /v1/queues/{Blue}?force=true");
        foreach (string method in List("PUT", "PATCH"))
        {
            await ForbiddenAsync($"{method} /v1/queues/{Blue}", new { deadLetterQueue = own });
            await ForbiddenAsync($"{method} /v1/queues/{own}", new { deadLetterQueue = Blue });
        }

        await ForbiddenAsync("POST /v1/leases", new { queues = List(own, Blue) });
        await ForbiddenAsync(
            "POST /v1/jobs/bulk",
            new
            {
                filter = new { queue = Blue },
                action = "move",
                to = own,
            }
        );
        await ForbiddenAsync(
            "POST /v1/jobs/bulk",
            new
            {
                filter = new { queue = own },
                action = "move",
                to = Blue,
            }
        );
        await ForbiddenAsync("POST /v1/jobs/bulk", new { filter = new { tag = List("tag") }, action = "cancel" });
        foreach (string limit in List("*", "red*", "blue-api"))
            await ForbiddenAsync($"PUT /v1/limits/{limit}", new { concurrency = 1 });
        foreach (string path in List("audit", "tokens", "cluster/backup"))
            await ForbiddenAsync($"GET /v1/{path}");
    }

    [Fact]
    public async Task AnotherTeamsLeaseTokenIsRejected()
    {
        string token = teams.LeaseToken;
        await ForbiddenAsync("POST /v1/leases/ack", Acks(token));
        await ForbiddenAsync("POST /v1/leases/nack", new { nacks = List(new { token }) });
        await ForbiddenAsync("POST /v1/leases/release", new { releases = List(new { token }) });
        await ForbiddenAsync("POST /v1/leases/extend", new { extends = List(new { token, leaseMs = 100 }) });
        await ForbiddenAsync("POST /v1/leases/reschedule", new { reschedules = List(new { token, delayMs = 0 }) });
        await ForbiddenAsync("POST /v1/leases", new { queues = List(teams.NewQueue(1)), finish = Acks(token) });

        var both = new { acks = List(new { token = await NewLeaseAsync(teams.NewQueue(0)) }, new { token }) };
        JsonNode results = (await teams.OkAsync(Red, "POST /v1/leases/ack", both))["results"]!;
        Assert.Equal(("ok", "forbidden"), ((string?)results[0]!["status"], (string?)results[1]!["code"]));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task AnotherTeamsJobCannotBecomeADependency(int shard)
    {
        string own = teams.NewQueue(shard);
        string lease = await NewLeaseAsync(own);
        string[] dependsOn = [teams.Jobs[0]];
        await ForbiddenAsync($"POST /v1/queues/{own}/jobs", new { dependsOn });
        await ForbiddenAsync("POST /v1/leases/ack", Acks(lease, then: [new { queue = own, dependsOn }]));
        await ForbiddenAsync("POST /v1/leases/ack", Acks(lease, then: [new { queue = Blue }]));
        Assert.Equal(400, (await teams.SendAsync(Red, $"PUT /v1/schedules/{own}", Schedule(own, new { dependsOn }))).Status);
    }

    /// <summary>The second job is not a duplicate after all, because the first one ends the holder of their key.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task ABatchThatFreesAUniqueKeyCannotReachTheResultOfARemovedJob(int shard)
    {
        string own = teams.NewQueue(shard);
        string cancelled = await teams.EnqueueAsync(Red, own, new { });
        await teams.OkAsync(Red, $"DELETE /v1/jobs/{cancelled}");
        await teams.EnqueueAsync(Red, own, new { unique = new { key = "held" } });
        var ending = new { unique = new { key = "held", onConflict = "replace" }, dependsOn = List(cancelled) };
        var reading = new { unique = new { key = "held", onConflict = "return" }, dependsOn = List(teams.RemovedJob) };

        JsonNode batch = await teams.OkAsync(Red, $"POST /v1/queues/{own}/jobs", new { jobs = List(ending, reading) });

        Assert.Equal("dead", (string?)(await teams.OkAsync(Red, $"GET /v1/jobs/{batch["jobs"]![1]!["id"]}"))["state"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task AFollowUpWithARemovedDependencyGetsNoResultAndDoesNotFailOtherAcks(int shard)
    {
        (string own, string next) = (teams.NewQueue(1), teams.NewQueue(shard));
        object[] acks =
        [
            new { token = await NewLeaseAsync(own) },
            new { token = await NewLeaseAsync(own), then = List(new { queue = next, dependsOn = List(teams.RemovedJob) }) },
        ];

        JsonNode results = (await teams.OkAsync(Red, "POST /v1/leases/ack", new { acks }))["results"]!;

        Assert.Equal("ok", (string?)results[0]!["status"]);
        // Only the lease's own shard can reject a follow-up. In another shard, the follow-up dies.
        Assert.Equal(shard == 1 ? "job_not_found" : null, (string?)results[1]!["code"]);
        if (shard == 0)
            await Eventually.TrueAsync(async () => (await ListAsync($"queue={next}&state=dead")).Count == 1);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task AnotherTeamsScheduleCannotBeTakenOver(int shard)
    {
        await ForbiddenAsync("PUT /v1/schedules/nightly", Schedule(teams.NewQueue(shard), new { }));
        await ForbiddenAsync("PUT /v1/schedules/other", Schedule(Blue, new { }));
        await ForbiddenAsync("GET /v1/schedules/nightly");
        await ForbiddenAsync("DELETE /v1/schedules/nightly");
        foreach (string action in List("run", "pause", "resume"))
            await ForbiddenAsync($"POST /v1/schedules/nightly/{action}");
    }

    [Fact]
    public async Task ListingsShowOnlyTheTeamsOwnResources()
    {
        string own = await teams.EnqueueAsync(Red, teams.NewQueue(1), SharedNames("own"));
        foreach (string query in List("tag=tag", "group=group", "uniqueKey=key&fields=id,payload", "tag=tag&consistency=stale"))
            Assert.Equal(own, (string?)Assert.Single(await ListAsync(query))!["id"]);
        foreach (string query in List("limit=1000", "state=dead", $"worker={Teams.Worker}", "order=newest"))
            Assert.DoesNotContain(await ListAsync(query), job => teams.Jobs.Contains((string)job!["id"]!));
        // The node caches the administrator's search for the next page.
        string cursor = (string)(await teams.OkAsync(Teams.Admin, "GET /v1/jobs?limit=1"))["next"]!;
        Assert.Contains(await ListAsync($"limit=1000&cursor={cursor}"), job => (string?)job!["id"] == own);
        foreach (string path in List("/v1/queues?limit=1", "/v1/queues", "/v1/schedules", "/v1/dead/reasons", "/metrics"))
            Assert.Equal(200, (await teams.SendAsync(Red, $"GET {path}")).Status);
    }

    [Fact]
    public async Task TheStatisticsOfAnotherTeamAreHidden()
    {
        (string own, string other) = (teams.NewQueue(0), teams.NewQueue(1, "blue-counted"));
        foreach (string queue in List(own, other))
        {
            await teams.EnqueueAsync(Teams.Admin, queue, new { type = "counted" });
            await teams.OkAsync(Teams.Admin, "POST /v1/leases", new { queues = List(queue) });
        }

        foreach (string request in List("GET /v1/stats?limit=500", "GET /v1/stats?type=counted", "GET /v1/stats/workers"))
        {
            Assert.Contains(other, $"{await teams.OkAsync(Teams.Admin, request)}", StringComparison.Ordinal);
            string seen = $"{await teams.OkAsync(Red, request)}";
            Assert.Contains(own, seen, StringComparison.Ordinal);
            Assert.DoesNotContain(other, seen, StringComparison.Ordinal);
        }

        Assert.Equal(403, (await teams.SendAsync(Red, $"GET /v1/stats?queue={other}")).Status);
    }

    [Fact]
    public async Task TheDeadDependentsAndSchedulesOfAnotherTeamAreNotCounted()
    {
        (string own, string other) = (teams.NewQueue(0), teams.NewQueue(1, "blue-dependents"));
        foreach (string queue in List(own, other))
        {
            string parent = await teams.EnqueueAsync(Teams.Admin, queue, new { state = "dead" });
            await teams.EnqueueAsync(Teams.Admin, queue, new { dependsOn = List(parent) });
            await teams.OkAsync(Teams.Admin, $"PUT /v1/schedules/counted:{queue}", Schedule(queue, new { }));
        }

        Assert.Contains(other, $"{await teams.OkAsync(Teams.Admin, "GET /v1/stats/dependents")}", StringComparison.Ordinal);
        string seen = $"{await teams.OkAsync(Red, "GET /v1/stats/dependents")}";
        Assert.Contains(own, seen, StringComparison.Ordinal);
        Assert.DoesNotContain(other, seen, StringComparison.Ordinal);
        Assert.Equal(2, (int)(await teams.OkAsync(Teams.Admin, "GET /v1/stats/schedules?prefix=counted:"))["count"]!);
        Assert.Equal(1, (int)(await teams.OkAsync(Red, "GET /v1/stats/schedules?prefix=counted:"))["count"]!);
        Assert.Equal(400, (await teams.SendAsync(Red, "GET /v1/stats/schedules?prefix=a*")).Status);
    }

    [Fact]
    public async Task EventsAndWaitingWorkersOfAnotherTeamAreHidden()
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, "/v1/events");
        request.Headers.Add("Authorization", $"Bearer {Red}");
        using HttpResponseMessage response = await teams.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var events = new StreamReader(await response.Content.ReadAsStreamAsync());
        string other = teams.NewQueue(1, $"blue-{Teams.Marker}");
        var lease = new
        {
            queues = List(other),
            worker = Teams.Marker,
            waitMs = 50_000,
        };
        Task<JsonNode> waiting = teams.OkAsync(Teams.Admin, "POST /v1/leases", lease);
        await Eventually.TrueAsync(async () =>
            (await teams.OkAsync(Teams.Admin, "GET /v1/leases/waiting"))["workers"]!.AsArray().Count > 0
        );
        Assert.Empty((await teams.OkAsync(Red, "GET /v1/leases/waiting"))["workers"]!.AsArray());
        await teams.EnqueueAsync(Teams.Admin, other, new { });
        await waiting;

        string own = await teams.EnqueueAsync(Red, teams.NewQueue(1), new { });

        for (string line = ""; !line.Contains(own, StringComparison.Ordinal); line = (await events.ReadLineAsync())!)
            Assert.DoesNotContain(Teams.Marker, line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SqsRejectsAnotherTeamsQueuesAndReceiptHandles()
    {
        string own = teams.NewQueue(1);
        await teams.EnqueueAsync(Red, own, new { });
        string redrive = JsonSerializer.Serialize(new { deadLetterTargetArn = Arn(Blue), maxReceiveCount = 1 });
        (string Action, object Body)[] requests =
        [
            ("SendMessage", new { QueueUrl = Url(Blue), MessageBody = "x" }),
            ("ReceiveMessage", new { QueueUrl = Url(Blue) }),
            ("GetQueueAttributes", new { QueueUrl = Url(Blue) }),
            ("PurgeQueue", new { QueueUrl = Url(Blue) }),
            ("DeleteQueue", new { QueueUrl = Url(Blue) }),
            ("CreateQueue", new { QueueName = Blue }),
            ("DeleteMessage", new { QueueUrl = Url(own), ReceiptHandle = teams.LeaseToken }),
            ("SetQueueAttributes", new { QueueUrl = Url(own), Attributes = new { RedrivePolicy = redrive } }),
            ("StartMessageMoveTask", new { SourceArn = Arn(Blue), DestinationArn = Arn(own) }),
            ("StartMessageMoveTask", new { SourceArn = Arn(own), DestinationArn = Arn(Blue) }),
        ];
        foreach ((string action, object body) in requests)
            Assert.EndsWith("#AccessDenied", await SqsErrorAsync(Red, action, body), StringComparison.Ordinal);
        await teams.SqsAsync(Red, "GetQueueUrl", new { QueueName = own });
        Assert.Contains(own, (await teams.SqsAsync(Red, "ListQueues", new { })).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeadLettersCannotBeMovedBackIntoAnotherTeamsQueue()
    {
        (string shared, string own, string other) = (teams.NewQueue(1), teams.NewQueue(1), teams.NewQueue(1, "blue"));
        foreach (string queue in List(own, other))
        {
            await teams.OkAsync(Teams.Admin, $"PUT /v1/queues/{queue}", new { deadLetterQueue = shared });
            await teams.EnqueueAsync(Teams.Admin, queue, new { });
            var nack = new { token = await teams.LeaseAsync(Teams.Admin, queue), dead = true };
            await teams.OkAsync(Teams.Admin, "POST /v1/leases/nack", new { nacks = List(nack) });
        }

        Reply task = await teams.SqsAsync(Red, "StartMessageMoveTask", new { SourceArn = Arn(shared) });
        await Eventually.TrueAsync(async () =>
            (string?)(await teams.OkAsync(Red, $"GET /v1/operations/{task.Json["TaskHandle"]}"))["state"] == "done"
        );

        Assert.Single(await ListAsync($"queue={own}&state=ready"));
        Assert.Equal(other, (string?)Assert.Single(await ListAsync($"queue={shared}&state=ready"))!["origin"]!["queue"]);
    }

    [Fact]
    public async Task AnotherTeamsIdempotencyKeyReplaysNothing()
    {
        string job = await teams.EnqueueAsync(Teams.Admin, teams.NewQueue(1, "blue"), new { payload = Teams.Marker });
        await teams.OkAsync(Teams.Admin, $"DELETE /v1/jobs/{job}");
        Task<Reply> RetryAsync(string token) =>
            teams.Http.PostAsync($"/v1/jobs/{job}/retry", "{}", ("Authorization", $"Bearer {token}"), ("Idempotency-Key", "key"));

        Assert.Equal(200, (await RetryAsync(Teams.Admin)).Status);
        Assert.Equal(403, (await RetryAsync(Red)).Status);
    }

    [Fact]
    public async Task AnSqsBatchThatHadAnEffectIsNotRejectedAsAWhole()
    {
        string own = teams.NewQueue(1);
        var release = new
        {
            Id = "own",
            ReceiptHandle = await NewLeaseAsync(own),
            VisibilityTimeout = 0,
        };
        var extend = new
        {
            Id = "other",
            ReceiptHandle = teams.LeaseToken,
            VisibilityTimeout = 5,
        };

        var batch = new { QueueUrl = Url(own), Entries = List(release, extend) };
        Reply reply = await teams.SqsAsync(Red, "ChangeMessageVisibilityBatch", batch);

        Assert.Equal(200, reply.Status);
        Assert.Equal("own", (string?)reply.Json["Successful"]![0]!["Id"]);
        Assert.Equal("AccessDenied", (string?)reply.Json["Failed"]![0]!["Code"]);
    }

    [Fact]
    public async Task FaktoryRejectsAnotherTeamsQueuesAndIgnoresItsJobs()
    {
        List<string> rejected = await teams.FaktoryAsync(
            $"FETCH {Blue}",
            $"QUEUE PAUSE {Blue}",
            $"QUEUE REMOVE {Blue}",
            $"QUEUE LATENCY {Blue}",
            $$"""PUSH {"jid":"12345678","jobtype":"x","args":[],"queue":"{{Blue}}"}""",
            """MUTATE {"cmd":"clear","target":"dead"}"""
        );
        Assert.All(rejected, line => Assert.Matches("^-ERR .* is outside the queues", line));
        string leased = $$"""{"jid":"{{teams.Jobs[2]}}"}""";
        List<string> served = await teams.FaktoryAsync($"FAIL {leased}", $"ACK {leased}", "INFO", "QUEUE LATENCY *");
        Assert.All(served, line => Assert.Matches("^[+$]", line));
    }

    private async Task ForbiddenAsync(string request, object? body = null, string? token = null) =>
        Assert.Equal((request, 403), (request, (await teams.SendAsync(token ?? Red, request, body)).Status));

    private async Task<string?> SqsErrorAsync(string token, string action, object body) =>
        (string?)(await teams.SqsAsync(token, action, body)).Json["__type"];

    private async Task<JsonArray> ListAsync(string query) =>
        (await teams.OkAsync(Red, $"GET /v1/jobs?{query}"))["jobs"]!.AsArray();

    private async Task<string> NewLeaseAsync(string queue)
    {
        await teams.EnqueueAsync(Red, queue, new { });
        return await teams.LeaseAsync(Red, queue);
    }
}
