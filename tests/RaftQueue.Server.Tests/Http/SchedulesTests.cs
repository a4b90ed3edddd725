using System.Globalization;
using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.Http;

public sealed class SchedulesTests(TestNode node) : IClassFixture<TestNode>
{
    [Fact]
    public async Task AScheduleIsPutShownChangedAndDeleted()
    {
        const string Body =
            """{"cron":"0 5 * * *","timeZone":"Europe/Berlin","queue":"reports","job":{"payload": {"n":1.0},"type":"report"},"missed":"all","overlap":"skip"}""";
        Reply created = await PutAsync("daily", Body);
        Assert.True(created.Status == 201, created.Text);
        Assert.NotNull(created.Header("RaftQueue-Index"));
        Reply shown = await node.Http.GetReplyAsync("/v1/schedules/daily");
        Assert.Equal(created.Text, shown.Text);
        Assert.StartsWith(
            """{"name":"daily","cron":"0 5 * * *","timeZone":"Europe/Berlin","dayMatch":"either","queue":"reports","job":{"payload": {"n":1.0},"type":"report"},"missed":"all","overlap":"skip","paused":false,"nextRuns":[""",
            shown.Text,
            StringComparison.Ordinal
        );
        List<DateTimeOffset> runs = Runs(shown);
        Assert.Equal(5, runs.Count);
        Assert.All(runs, run =>
            Assert.Equal(
                "05:00",
                TimeZoneInfo
                    .ConvertTime(run, TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin"))
                    .ToString("HH:mm", CultureInfo.InvariantCulture)
            )
        );
        Assert.Equal(200, (await PutAsync("daily", """{"everyMs":3600000,"queue":"reports"}""")).Status);
        Reply deleted = await node.Http.SendAsync(HttpMethod.Delete, "/v1/schedules/daily", null, null);
        Assert.Equal((204, ""), (deleted.Status, deleted.Text));
        Assert.Equal("schedule_not_found", (await node.Http.GetReplyAsync("/v1/schedules/daily")).Code);
        Assert.Equal(
            "schedule_not_found",
            (await node.Http.SendAsync(HttpMethod.Delete, "/v1/schedules/daily", null, null)).Code
        );
        Assert.Equal("schedule_not_found", (await node.Http.PostAsync("/v1/schedules/daily/run", "{}")).Code);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ChangingOnlyTheDayMatchReplacesTheTimesThatTheLeaderComputed()
    {
        const string Fields = """ "cron":"0 12 1-7 * 1","timeZone":"W. Europe Standard Time","queue":"mondays" """;
        Assert.Equal(201, (await PutAsync("mondays", $"{{{Fields}}}")).Status);
        await AwaitComputedTimesAsync();
        Assert.Equal(200, (await PutAsync("mondays", $$"""{{{Fields}},"dayMatch":"both"}""")).Status);
        await AwaitComputedTimesAsync();
        Reply shown = await node.Http.GetReplyAsync("/v1/schedules/mondays");
        Assert.Equal("both W. Europe Standard Time", $"{shown.Json["dayMatch"]} {shown.Json["timeZone"]}");
        Assert.All(Runs(shown).Select(run => TimeZoneInfo.ConvertTimeBySystemTimeZoneId(run, "Europe/Berlin")), run =>
            Assert.True(run is { DayOfWeek: DayOfWeek.Monday, Day: <= 7, Hour: 12 }, shown.Text)
        );

        // A schedule that is put later can fire only after the leader has also computed the times of the earlier ones.
        async Task AwaitComputedTimesAsync()
        {
            string queue = $"marker-{Guid.NewGuid():N}";
            await PutAsync(queue, $$"""{"cron":"@every_second","queue":"{{queue}}"}""");
            Reply leased = await node.Http.PostAsync("/v1/leases", $$"""{"queues":["{{queue}}"],"waitMs":60000}""");
            Assert.Single(leased.Json["jobs"]!.AsArray());
            await node.Http.SendAsync(HttpMethod.Delete, $"/v1/schedules/{queue}", null, null);
        }
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AScheduleFiresAndItsJobsCarryTheScheduledTime()
    {
        DateTimeOffset before = DateTimeOffset.UtcNow;
        await PutAsync("ticks", """{"everyMs":1000,"queue":"ticks","job":{"payload":7}}""");
        var times = new List<DateTimeOffset>();
        while (times.Count < 3)
        {
            Reply leased = await node.Http.PostAsync("/v1/leases", """{"queues":["ticks"],"waitMs":10000}""");
            JsonNode job = leased.Json["jobs"]![0]!;
            Assert.Equal(("ticks", 7), (job["schedule"]!.GetValue<string>(), job["payload"]!.GetValue<int>()));
            times.Add(job["scheduledFor"]!.GetValue<DateTimeOffset>());
        }

        Assert.True(times[0] - before >= TimeSpan.FromMilliseconds(900), "the first occurrence is one period after the PUT");
        Assert.Equal([TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1)], [times[1] - times[0], times[2] - times[1]]);
        await node.Http.SendAsync(HttpMethod.Delete, "/v1/schedules/ticks", null, null);
    }

    [Fact]
    public async Task AKeyedManualRunExecutesOnceAndReturnsTheJob()
    {
        await PutAsync("hand", """{"cron":"@yearly","queue":"hand","job":{"payload":1},"overlap":"skip"}""");
        Reply paused = await node.Http.SendAsync(HttpMethod.Post, "/v1/schedules/hand/pause", null, null);
        Assert.True(paused.Json["paused"]!.GetValue<bool>());
        Reply first = await node.Http.PostAsync("/v1/schedules/hand/run", "{}", ("Idempotency-Key", "k"));
        Assert.True(first.Status == 201, first.Text);
        Assert.Equal("hand", first.Json["schedule"]!.GetValue<string>());
        Reply again = await node.Http.PostAsync("/v1/schedules/hand/run", "{}", ("Idempotency-Key", "k"));
        Assert.Equal((first.Text, "true"), (again.Text, again.Header("Idempotency-Replayed")));
        Reply resumed = await node.Http.PostAsync("/v1/schedules/hand/resume", "{}");
        Assert.False(resumed.Json["paused"]!.GetValue<bool>());
        Assert.Equal(first.Json["id"]!.GetValue<string>(), resumed.Json["lastJob"]!.GetValue<string>());
        Assert.Equal(1, (await node.Http.GetReplyAsync("/v1/queues/hand")).Json["enqueuedTotal"]!.GetValue<int>());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnOccurrenceRejectedByTheQueueIsRecordedAsTheLastError()
    {
        const string Job = """{"unique":{"key":"k","onConflict":"reject"}}""";
        await node.Http.PostAsync("/v1/queues/held/jobs", Job);
        await PutAsync("held", $$"""{"everyMs":1000,"queue":"held","job":{{Job}}}""");
        JsonNode? error;
        do error = (await node.Http.GetReplyAsync("/v1/schedules/held")).Json["lastError"];
        while (error is null);
        Assert.Equal("unique_conflict", error["code"]!.GetValue<string>());
        Assert.True(error["at"]!.GetValue<DateTimeOffset>() > DateTimeOffset.UnixEpoch);
        Assert.Equal("unique_conflict", (await node.Http.PostAsync("/v1/schedules/held/run", "{}")).Code);
        await node.Http.SendAsync(HttpMethod.Delete, "/v1/schedules/held", null, null);
    }

    [Theory]
    [InlineData("""{"cron":"61 * * * *","queue":"q"}""", "/cron", "61 is not a valid minute: use 0 to 59.")]
    [InlineData("""{"cron":"0 0 31 2 *","queue":"q"}""", "/cron", "This expression never matches a date.")]
    [InlineData(
        """{"cron":"@daily","timeZone":"Europe/Atlantis","queue":"q"}""",
        "/timeZone",
        "Unknown time zone Europe/Atlantis. Use an IANA name, such as Europe/Berlin."
    )]
    [InlineData(
        """{"cron":"@daily","timeZone":"../../../etc/passwd","queue":"q"}""",
        "/timeZone",
        "Unknown time zone ../../../etc/passwd. Use an IANA name, such as Europe/Berlin."
    )]
    [InlineData("""{"everyMs":999,"queue":"q"}""", "/everyMs", null)]
    [InlineData("""{"everyMs":1000,"timeZone":"UTC","queue":"q"}""", "/timeZone", null)]
    [InlineData("""{"everyMs":1000,"cron":"@daily","queue":"q"}""", "/everyMs", null)]
    [InlineData("""{"everyMs":1000,"dayMatch":"both","queue":"q"}""", "/dayMatch", null)]
    [InlineData("""{"cron":"@daily","dayMatch":"all","queue":"q"}""", "/dayMatch", null)]
    [InlineData("""{"cron":"0 0 1-7 * 1#2","dayMatch":"both","queue":"q"}""", "/cron", "This expression never matches a date.")]
    [InlineData("""{"queue":"q"}""", "/cron", null)]
    [InlineData("""{"cron":"@daily"}""", "/queue", null)]
    [InlineData("""{"cron":"@daily","queue":"a b"}""", "/queue", null)]
    [InlineData("""{"cron":"@daily","queue":"q","missed":"some"}""", "/missed", "Must be one of one, skip, all.")]
    [InlineData("""{"cron":"@daily","queue":"q","overlap":"deny"}""", "/overlap", null)]
    [InlineData("""{"cron":"@daily","queue":"q","job":{"runAt":"2026-01-01T00:00:00Z"}}""", "/job/runAt", null)]
    [InlineData("""{"cron":"@daily","queue":"q","job":{"priority":10}}""", "/job/priority", null)]
    [InlineData("""{"cron":"@daily","queue":"q","job":{"delayMs":1,"contentType":"a/b"}}""", "/job/contentType", null)]
    [InlineData("""{"cron":"@daily","queue":"q","when":1}""", "/when", null)]
    public async Task AnErrorPointsToTheInvalidField(string body, string pointer, string? detail)
    {
        Reply rejected = await PutAsync("wrong", body);
        Assert.True(rejected.Status == 400, rejected.Text);
        Assert.Equal([pointer], rejected.Pointers);
        if (detail is not null)
            Assert.Equal(detail, rejected.Json["errors"]![0]!["detail"]!.GetValue<string>());
        Assert.Equal(404, (await node.Http.GetReplyAsync("/v1/schedules/wrong")).Status);
    }

    private static List<DateTimeOffset> Runs(Reply schedule) =>
        [.. schedule.Json["nextRuns"]!.AsArray().Select(run => run!.GetValue<DateTimeOffset>())];

    private Task<Reply> PutAsync(string name, string json) =>
        node.Http.SendAsync(HttpMethod.Put, $"/v1/schedules/{name}", Encoding.UTF8.GetBytes(json), "application/json");
}
