using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Checks that the client's requests and its parsing of responses match the API contract.</summary>
public sealed class WireTests
{
    [Fact]
    public async Task EnqueueSendsOnlyTheSpecifiedFields()
    {
        var servers = new FakeServers(_ => FakeServers.Json(201, """{"id":"a","state":"ready"}"""));
        using RaftQueueClient client = servers.Client();
        await client.EnqueueAsync("q", new NewJob());
        Assert.Equal("{}", servers.Requests.Single().Body);
    }

    [Fact]
    public async Task EnqueueSendsItsWaitTime()
    {
        var servers = new FakeServers(_ => FakeServers.Json(201, """{"id":"a","state":"ready"}"""));
        using RaftQueueClient client = servers.Client();
        await client.EnqueueAsync("q", new NewJob(), new() { WaitForCapacity = TimeSpan.FromSeconds(30) });
        Assert.Equal("/v1/queues/q/jobs?waitMs=30000", servers.Requests.Single().Path);
    }

    [Fact]
    public async Task EnqueueWritesEveryField()
    {
        var servers = new FakeServers(_ =>
            FakeServers.Json(201, """{"id":"a","state":"scheduled","duplicate":true,"replaced":true,"more":1}""")
        );
        using RaftQueueClient client = servers.Client();
        EnqueuedJob enqueued = await client.EnqueueAsync(
            "mail.eu",
            new NewJob
            {
                Payload = JsonText.Parse(" { \"n\": 1.0, \"n\": 123456789012345678901234567890, \"t\": \"\\u00e4<ä\" } "),
                Type = "welcome",
                Priority = 3,
                Delay = TimeSpan.FromTicks(15_001),
                Unique = new UniqueOptions("k")
                {
                    Until = UniqueUntil.Window,
                    Window = TimeSpan.FromSeconds(1),
                    OnConflict = UniqueConflict.Reject,
                },
                MaxAttempts = 5,
                Retry = new RetryOptions
                {
                    Backoff = Backoff.Linear,
                    Base = TimeSpan.FromSeconds(2),
                    Jitter = 0.25,
                },
                Keep = TimeSpan.FromDays(40_000),
                Tags = ["a", "b"],
                Headers = new Dictionary<string, string> { ["traceparent"] = "00" },
            }
        );
        Assert.Equal(JobState.Scheduled, enqueued.State);
        Assert.True(enqueued.Duplicate && enqueued.Replaced);
        FakeRequest request = servers.Requests.Single();
        Assert.Equal("/v1/queues/mail.eu/jobs", request.Path);
        Assert.Equal(
            """
            {"payload":{ "n": 1.0, "n": 123456789012345678901234567890, "t": "\u00e4<ä" },"unique":{"key":"k","until":"window","windowMs":1000,"onConflict":"reject"},"type":"welcome","priority":3,"delayMs":2,"maxAttempts":5,"retry":{"backoff":"linear","baseMs":2000,"jitter":0.25},"keepMs":3456000000000,"tags":["a","b"],"headers":{"traceparent":"00"}}
            """,
            request.Body
        );
    }

    [Fact]
    public async Task SettingsOfAQueueAreTyped()
    {
        const string Settings =
            """{"concurrency":5,"rate":{"permits":60,"perMs":6000},"maxJobs":1000,"onFull":"wait","uniqueBy":["/customerId"]"""
            + ""","defaults":{"leaseMs":60000,"maxAttempts":3,"retry":{"backoff":"fixed"}}}""";
        var servers = new FakeServers(_ => FakeServers.Json(200, $$"""{"name":"a b","settings":{{Settings}}}"""));
        using RaftQueueClient client = servers.Client();
        var settings = new QueueSettings
        {
            Concurrency = 5,
            Rate = new QueueRate(60, TimeSpan.FromSeconds(6)),
            MaxJobs = 1000,
            OnFull = QueueFullBehavior.Wait,
            UniqueBy = ["/customerId"],
            Defaults = new JobDefaults
            {
                MaxAttempts = 3,
                Retry = new RetryOptions { Backoff = Backoff.Fixed },
                LeaseDuration = TimeSpan.FromMinutes(1),
            },
        };
        QueueInfo queue = await client.Administration.ChangeQueueAsync("a b", settings);
        await client.Administration.PutQueueAsync("a b", queue.Settings);
        Assert.Equal(
            [("PATCH", "/v1/queues/a%20b", Settings), ("PUT", "/v1/queues/a%20b", Settings)],
            servers.Requests.Select(request => (request.Method, request.Path, request.Body))
        );
    }

    private sealed class Address(string city)
    {
        public string City { get; } = city;
    }

    private sealed record Person(int Id, string? Name, Address? Address = null, int Age = 18)
    {
        public required string Country { get; init; }
    }

    [Fact]
    public void ReadingAnObjectFailsIfARequiredMemberIsMissing()
    {
        Assert.Equal(new Person(1, null) { Country = "NO" }, JsonText.Parse("""{"id":1,"country":"NO"}""").To<Person>());
        Assert.Equal("Oslo", JsonText.From(new { City = "Oslo" }).To<Address>()!.City);
        Assert.Contains(
            "'id'",
            Assert.Throws<JsonException>(() => JsonText.Parse("""{"name":"Ada","country":"NO"}""").To<Person>()).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "'country'",
            Assert.Throws<JsonException>(() => JsonText.Parse("""{"id":1}""").To<Person>()).Message,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "'city'",
            Assert.Throws<JsonException>(() => JsonText.Parse("{}").To<Address>()).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task AWatcherResumesAfterTheLastEventOnTheNextServer()
    {
        var servers = new FakeServers(request =>
            FakeServers.Json(
                200,
                request.After switch
                {
                    null => """
                    : events follow

                    id: 7.0
                    data: {"job":"a","queue":"q","to":"ready","at":"2026-01-01T04:00:00.000Z"}

                    id: 7.1
                    data: {"job":"a","queue":"q","from":"ready","to":"dead","at":"2026-01-01T04:00:00.000Z"}


                    """,
                    _ => """
                    id: 9
                    event: gap
                    data: {}


                    """,
                }
            )
        );
        using RaftQueueClient client = servers.Client();
        var seen = new List<JobEvent>();
        await foreach (JobEvent jobEvent in client.Administration.WatchJobsAsync(new() { Queue = "q" }))
        {
            seen.Add(jobEvent);
            if (seen.Count == 3)
                break;
        }

        Assert.Equal(
            [("7.0", null, JobState.Ready, false), ("7.1", JobState.Ready, JobState.Dead, false), ("9", null, null, true)],
            seen.Select(one => (one.Id, one.From, one.To, one.IsGap))
        );
        Assert.Equal(
            [("/v1/events?queue=q", null), ("/v1/events?queue=q", "7.1")],
            servers.Requests.Select(request => (request.Path, request.After))
        );
    }

    [Fact]
    public async Task AScheduleIsSentWithAllFieldsAndARunHasABodyAndAKey()
    {
        const string Shown = """
            {"name":"s","cron":"0 5 * * *","timeZone":"Europe/Berlin","queue":"q","job":{"payload":1},"missed":"all","overlap":"skip","paused":false,
             "nextRuns":["2026-01-01T04:00:00.000Z"],"lastError":{"at":"2025-12-31T04:00:00.000Z","code":"queue_full","detail":"Full."}}
            """;
        var servers = new FakeServers(request =>
            FakeServers.Json(
                200,
                request.Path.EndsWith("/run", StringComparison.Ordinal) ? """{"id":"a","state":"ready"}""" : Shown
            )
        );
        using RaftQueueClient client = servers.Client();
        ScheduleInfo schedule = await client.PutScheduleAsync(
            "s",
            new NewSchedule("q")
            {
                Cron = "0 5 * * *",
                TimeZone = "Europe/Berlin",
                Job = new NewJob { Payload = JsonText.Parse("1") },
                Missed = MissedRuns.All,
                Overlap = ScheduleOverlap.Skip,
            }
        );
        Assert.Equal(
            """{"queue":"q","cron":"0 5 * * *","timeZone":"Europe/Berlin","job":{"payload":1},"missed":"all","overlap":"skip"}""",
            servers.Requests.Single().Body
        );
        Assert.Equal(
            (MissedRuns.All, ScheduleOverlap.Skip, "queue_full"),
            (schedule.Missed, schedule.Overlap, schedule.LastError!.Code)
        );
        Assert.Equal("a", (await client.Administration.RunScheduleAsync("s"))!.Id);
        FakeRequest run = servers.Requests.Last();
        Assert.Equal(("/v1/schedules/s/run", "{}"), (run.Path, run.Body));
        Assert.NotNull(run.Key);
    }

    [Fact]
    public async Task LimitsAreSetReadAndDeleted()
    {
        const string Stripe =
            """{"name":"stripe","concurrency":5,"rate":{"permits":10,"perMs":1000,"burst":2},"scope":"cluster","running":3}""";
        var servers = new FakeServers(request =>
            request switch
            {
                { Method: "DELETE" } => FakeServers.Json(204, ""),
                { Path: "/v1/limits/customer%3A42" } => FakeServers.Problem(404, "not_found"),
                { Path: "/v1/limits?limit=1000" } => FakeServers.Json(200, $$"""{"limits":[{{Stripe}}]}"""),
                _ => FakeServers.Json(200, Stripe),
            }
        );
        using RaftQueueClient client = servers.Client();
        LimitInfo limit = await client.Administration.PutLimitAsync(
            "stripe",
            new()
            {
                Concurrency = 5,
                Rate = new QueueRate(10, TimeSpan.FromSeconds(1)) { Burst = 2 },
            }
        );
        Assert.Equal(
            """{"concurrency":5,"rate":{"permits":10,"perMs":1000,"burst":2},"scope":"cluster"}""",
            servers.Requests.Single().Body
        );
        Assert.Equal((LimitScope.Cluster, 3), (limit.Scope, limit.Running));
        Assert.Equal(limit, Assert.Single(await client.Administration.GetLimitsAsync()));
        Assert.Equal(limit, await client.Administration.GetLimitAsync("stripe"));
        Assert.Null(await client.Administration.GetLimitAsync("customer:42"));
        Assert.True(await client.Administration.DeleteLimitAsync("stripe"));
        Assert.Equal("DELETE /v1/limits/stripe", $"{servers.Requests.Last().Method} {servers.Requests.Last().Path}");
    }

    [Fact]
    public async Task AJobExposesItsLimitsAndTheOneThatHoldsItBack()
    {
        var servers = new FakeServers(request =>
            FakeServers.Json(
                200,
                request.Method == "POST"
                    ? """{"id":"a","state":"ready"}"""
                    : """{"id":"a","queue":"q","state":"ready","reason":"limit","limit":"stripe","limits":["customer:42","stripe"]}"""
            )
        );
        using RaftQueueClient client = servers.Client();
        await client.EnqueueAsync("q", new NewJob { Limits = ["customer:42", "stripe"] });
        Assert.Equal("""{"limits":["customer:42","stripe"]}""", servers.Requests.Single().Body);
        JobInfo job = (await client.GetJobAsync("a"))!;
        Assert.Equal(["customer:42", "stripe"], job.Limits);
        Assert.Equal("stripe", job.Limit);
    }

    [Fact]
    public async Task AJobOfAnSqsClientHasItsAttributes()
    {
        var servers = new FakeServers(static _ =>
            FakeServers.Json(
                200,
                """{"id":"a","queue":"q","state":"ready","attributes":{"n":{"type":"Number","value":"7"},"raw":{"type":"Binary","base64":"AAH/"}}}"""
            )
        );
        using RaftQueueClient client = servers.Client();
        JobInfo job = (await client.GetJobAsync("a"))!;
        Assert.Equal(new MessageAttribute { Type = "Number", Value = "7" }, job.Attributes["n"]);
        Assert.Equal([0, 1, 255], job.Attributes["raw"].Bytes);
    }

    [Fact]
    public async Task LeaseReadsPayloadsAsTheyAre()
    {
        const string payload = """{"big":123456789012345678901234567890,"one":1.0,"twice":1,"twice":2,"text":"\u00e4ä"}""";
        var queue = new FakeQueue(payload, "null", "\"text\"");
        using RaftQueueClient client = queue.Servers.Client();
        IReadOnlyList<JobInfo> jobs = await client.Leases.LeaseAsync(
            new LeaseRequest(["q"])
            {
                MaxJobs = 10,
                Wait = TimeSpan.FromSeconds(1),
                Worker = "me",
            }
        );
        Assert.Equal([payload, null, "\"text\""], jobs.Select(job => job.Payload?.Text));
        Assert.Equal([1L, 2L, 3L], jobs.Select(job => job.Lease!.Fence));
        Assert.True(jobs[2].Payload!.Value.TryGetString(out string? text));
        Assert.Equal("text", text);
        FakeRequest request = queue.Servers.Requests.Single();
        Assert.Equal("""{"queues":["q"],"maxJobs":10,"waitMs":1000,"worker":"me"}""", request.Body);
        Assert.NotNull(request.Key);
    }

    [Fact]
    public async Task QueuesMayHaveWeights()
    {
        var queue = new FakeQueue("1");
        using RaftQueueClient client = queue.Servers.Client();
        await client.Leases.LeaseAsync(new LeaseRequest(["mail=3", "reports=1"]));
        Assert.StartsWith(
            """{"queues":[{"name":"mail","weight":3},{"name":"reports","weight":1}],""",
            queue.Servers.Requests.Single().Body,
            StringComparison.Ordinal
        );
    }

    /// <summary>
    /// Before it stops, the worker reads each queue to see whether limits are holding jobs back. It must use the plain queue
    /// name, without the weight suffix in "mail=3".
    /// </summary>
    [Fact]
    public async Task AWorkerOfQueuesWithWeightsStopsWhenTheyAreEmpty()
    {
        var queue = new FakeQueue("1");
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions
        {
            Queues = ["mail=3", "reports=1"],
            Concurrency = 1,
            StopWhenEmpty = true,
        };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done())).RunAsync(CancellationToken.None);
        Assert.Equal(
            ["/v1/queues/mail", "/v1/queues/reports"],
            queue.Servers.Requests.Where(request => request.Method == "GET").Select(request => request.Path)
        );
    }

    [Fact]
    public async Task QueuesOfSeveralShardsAreLeasedWithoutAKey()
    {
        var queue = new FakeQueue("1")
        {
            Before = request =>
                request.Key is null
                    ? null
                    : FakeServers.Json(
                        400,
                        """{"status":400,"code":"invalid_request","detail":"why","errors":[{"pointer":"/queues","detail":"why"}]}"""
                    ),
        };
        using RaftQueueClient client = queue.Servers.Client();
        Assert.Single(await client.Leases.LeaseAsync(new LeaseRequest(["a", "b"])));
        Assert.Empty(await client.Leases.LeaseAsync(new LeaseRequest(["a", "b"])));
        Assert.Equal([true, false, false], queue.Servers.Requests.Select(request => request.Key is not null));
    }

    [Fact]
    public async Task OnlyUndecidedItemsAreRetriedAndResultsKeepTheirOrder()
    {
        int calls = 0;
        var servers = new FakeServers(_ =>
            FakeServers.Json(
                200,
                ++calls switch
                {
                    1 =>
                        """{"results":[{"token":"a","status":"not_applied"},{"token":"b","status":"ok"},{"token":"c","status":"unknown"},{"token":"d","status":"invalid","code":"payload_too_large","detail":"x"}]}""",
                    2 => """{"results":[{"token":"a","status":"ok"},{"token":"c","status":"not_applied"}]}""",
                    _ => """{"results":[{"token":"c","status":"lease_lost"}]}""",
                }
            )
        );
        using RaftQueueClient client = servers.Client();
        IReadOnlyList<LeaseResult> results = await client.Leases.AckAsync([
            new("a"),
            new("b", JsonText.FromString("x")),
            new("c"),
            new("d"),
        ]);
        Assert.Equal(["a", "b", "c", "d"], results.Select(result => result.Token));
        Assert.Equal(
            [LeaseStatus.Ok, LeaseStatus.Ok, LeaseStatus.LeaseLost, LeaseStatus.Invalid],
            results.Select(result => result.Status)
        );
        Assert.Equal("payload_too_large", results[3].Code);
        Assert.Equal(
            [
                """{"acks":[{"token":"a"},{"token":"b","result":"x"},{"token":"c"},{"token":"d"}]}""",
                """{"acks":[{"token":"a"},{"token":"c"}]}""",
                """{"acks":[{"token":"c"}]}""",
            ],
            servers.Requests.Select(request => request.Body)
        );
    }

    [Fact]
    public async Task AMissingResourceIsNull()
    {
        var servers = new FakeServers(request =>
            FakeServers.Problem(
                404,
                request.Path.Contains("queues", StringComparison.Ordinal) ? "queue_not_found" : "job_not_found"
            )
        );
        using RaftQueueClient client = servers.Client();
        Assert.Null(await client.GetJobAsync("nope/?x"));
        Assert.Null(await client.CancelAsync("nope"));
        Assert.Null(await client.Administration.GetQueueAsync("nope"));
        Assert.Equal(
            ["GET /v1/jobs/nope%2F%3Fx", "DELETE /v1/jobs/nope", "GET /v1/queues/nope"],
            servers.Requests.Select(request => $"{request.Method} {request.Path}")
        );
    }

    [Fact]
    public async Task AChangeSendsOnlyTheChangedFields()
    {
        var servers = new FakeServers(_ => FakeServers.Json(200, """{"id":"a","queue":"q","state":"ready","version":8}"""));
        using RaftQueueClient client = servers.Client();
        JobInfo? job = await client.ChangeAsync(
            "a",
            new JobChange
            {
                Payload = JsonText.Parse("null"),
                Delay = TimeSpan.FromSeconds(1),
                Tags = [],
                IfVersion = 7,
            }
        );
        Assert.Equal(8, job!.Version);
        FakeRequest request = servers.Requests.Single();
        Assert.Equal("PATCH /v1/jobs/a", $"{request.Method} {request.Path}");
        Assert.Equal(("""{"payload":null,"delayMs":1000,"tags":[]}""", "\"7\""), (request.Body, request.IfMatch));
        Assert.NotNull(request.Key);
    }

    [Fact]
    public async Task APurgeIsTrackedByItsOperationId()
    {
        var servers = new FakeServers(request =>
            request.Method == "POST"
                ? FakeServers.Json(202, """{"operation":"o~1"}""")
                : FakeServers.Json(200, """{"state":"running","matched":5,"changed":3,"skipped":2}""")
        );
        using RaftQueueClient client = servers.Client();
        Assert.Equal("o~1", await client.Administration.PurgeQueueAsync("a b"));
        Assert.Equal("o~1", await client.Administration.RedriveQueueAsync("q"));
        Assert.Equal(
            new OperationInfo
            {
                State = OperationState.Running,
                Matched = 5,
                Changed = 3,
                Skipped = 2,
            },
            await client.Administration.GetOperationAsync("o~1")
        );
        Assert.Equal(
            ["POST /v1/queues/a%20b/purge", "POST /v1/queues/q/redrive", "GET /v1/operations/o~1"],
            servers.Requests.Select(request => $"{request.Method} {request.Path}")
        );
    }

    [Fact]
    public async Task AQueueIsPausedAndResumed()
    {
        var servers = new FakeServers(request =>
            request.Path.Contains("absent", StringComparison.Ordinal)
                ? FakeServers.Json(404, """{"code":"queue_not_found"}""")
                : FakeServers.Json(200, """{"name":"a b","paused":true,"counts":{}}""")
        );
        using RaftQueueClient client = servers.Client();
        Assert.True((await client.Administration.PauseQueueAsync("a b")).Paused);
        Assert.NotNull(await client.Administration.ResumeQueueAsync("a b"));
        Assert.Null(await client.Administration.ResumeQueueAsync("absent"));
        Assert.Equal(
            ["POST /v1/queues/a%20b/pause", "POST /v1/queues/a%20b/resume", "POST /v1/queues/absent/resume"],
            servers.Requests.Select(request => $"{request.Method} {request.Path}")
        );
    }

    [Fact]
    public async Task AQueueIsDeleted()
    {
        var servers = new FakeServers(request =>
            request.Path.Contains("absent", StringComparison.Ordinal)
                ? FakeServers.Json(404, """{"code":"queue_not_found"}""")
                : FakeServers.Json(204, "")
        );
        using RaftQueueClient client = servers.Client();
        Assert.True(await client.Administration.ForceDeleteQueueAsync("a b"));
        Assert.False(await client.Administration.DeleteQueueAsync("absent"));
        Assert.Equal(
            ["DELETE /v1/queues/a%20b?force=true", "DELETE /v1/queues/absent?force=false"],
            servers.Requests.Select(request => $"{request.Method} {request.Path}")
        );
    }

    [Fact]
    public async Task QueuesAreReadToTheLastPage()
    {
        var servers = new FakeServers(request =>
            FakeServers.Json(
                200,
                request.Path.Contains("cursor=c~1", StringComparison.Ordinal)
                    ? """{"queues":[{"name":"b","counts":{"dead":2}}]}"""
                    : """{"queues":[{"name":"a","paused":true,"oldestReadyAgeMs":5,"counts":{"ready":1}}],"next":"c~1"}"""
            )
        );
        using RaftQueueClient client = servers.Client();
        IReadOnlyList<QueueInfo> queues = await client.Administration.GetQueuesAsync();
        Assert.Equal(["a", "b"], queues.Select(queue => queue.Name));
        Assert.Equal(TimeSpan.FromMilliseconds(5), queues[0].OldestReadyAge);
        Assert.Equal(2, queues[1].Counts.Dead);
    }

    [Fact]
    public async Task ClusterReadsAnUnknownLeaderAsAbsent()
    {
        var servers = new FakeServers(_ =>
            FakeServers.Json(
                200,
                """
                {"clusterId":"demo","nodeId":2,"version":"0.1.0","shards":[{"id":0,"role":"follower","term":3,"leader":null,"commitIndex":7,"appliedIndex":7,
                 "lastIndex":9,"stateHash":{"index":7,"hash":"abc"},"members":[{"id":1,"http":"http://a","role":"voter","matchIndex":7,"lagMs":0,"reachable":true}],
                 "inDoubt":true,"logIncomplete":true}]}
                """
            )
        );
        using RaftQueueClient client = servers.Client();
        ClusterInfo cluster = await client.Administration.GetClusterAsync();
        Assert.Null(cluster.Shards[0].Leader);
        Assert.Equal(new StateHash(7, "abc"), cluster.Shards[0].StateHash);
        Assert.True(cluster.Shards[0].Members[0].Reachable);
        Assert.True(cluster.Shards[0].IsStateUnconfirmed);
        Assert.True(cluster.Shards[0].IsLogIncomplete);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{")]
    [InlineData("1 2")]
    [InlineData("nul")]
    [InlineData("{\"a\":1,}")]
    public void TextThatIsNotOneJsonValueIsRejected(string text)
    {
        Assert.False(JsonText.TryParse(text, out _, out string? error));
        Assert.NotEmpty(error!);
        Assert.Throws<FormatException>(() => JsonText.Parse(text));
    }

    [Fact]
    public void TextWithALoneSurrogateIsRejected()
    {
        Assert.Throws<System.Text.EncoderFallbackException>(() => JsonText.FromString("\ud800x"));
        Assert.True(JsonText.FromString("\ud83d\ude00 ok").TryGetString(out string? text));
        Assert.Equal("\ud83d\ude00 ok", text);
    }
}
