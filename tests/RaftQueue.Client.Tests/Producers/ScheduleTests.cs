using System.Collections.Concurrent;
using System.Text;
using System.Text.Json.Nodes;

namespace RaftQueue.Client.Tests;

/// <summary>Subscriptions, conditions, lists and backfills on a real node.</summary>
public sealed class ScheduleTests : IClassFixture<TestNode>, IDisposable
{
    private static readonly DateTimeOffset Start = new(2024, 1, 31, 8, 0, 0, TimeSpan.Zero);

    private readonly Network _network = new();
    private readonly RaftQueueClient _client;
    private readonly string _name = $"s{Guid.NewGuid():N}";

    public ScheduleTests(TestNode node) =>
        _client = new(new RaftQueueClientOptions { Servers = [node.Host.Address], HttpMessageHandler = _network });

    private RaftQueueAdministrationClient Admin => _client.Administration;

    private NewSchedule Monthly =>
        new(_name)
        {
            EveryMonths = 1,
            StartAt = Start,
            TimeZone = "Europe/Berlin",
            Job = NewJob.Of("basic"),
        };

    public void Dispose()
    {
        _client.Dispose();
        _network.Dispose();
    }

    [Fact]
    public async Task TheInterfaceCreatesOnceAndEndsWithoutUndoingAChangeOrADeletion()
    {
        IRaftQueueClient jobs = _client;
        NewSchedule creation = Monthly with { Condition = ScheduleCondition.IfAbsent };
        ScheduleInfo created = await jobs.PutScheduleAsync(_name, creation);
        await AssertMismatchAsync(jobs.PutScheduleAsync(_name, creation));

        await jobs.PutScheduleAsync(_name, created.ToNewSchedule(NewJob.Of("premium")));
        await AssertMismatchAsync(jobs.PutScheduleAsync(_name, created.ToNewSchedule() with { EndAt = Start }));

        ScheduleInfo read = (await jobs.GetScheduleAsync(_name))!;
        ScheduleInfo ended = await jobs.PutScheduleAsync(_name, read.ToNewSchedule() with { EndAt = Start.AddYears(1) });
        Assert.True(ended is { Ended: true, NextRuns: [], EveryMonths: 1, TimeZone: "Europe/Berlin", Missed: MissedRuns.All });
        Assert.Equal((Start, Start.AddYears(1), """{"payload":"premium"}"""), (ended.StartAt, ended.EndAt, ended.Job?.Text));

        await jobs.DeleteScheduleAsync(_name);
        await AssertMismatchAsync(jobs.PutScheduleAsync(_name, ended.ToNewSchedule()));
        await AssertMismatchAsync(jobs.PutScheduleAsync(_name, Monthly with { Condition = ScheduleCondition.IfExists }));
        Assert.Null(await jobs.GetScheduleAsync(_name));
    }

    [Theory]
    [InlineData(""" "cron":"0 0 1-7 * 1", "dayMatch":"both", "timeZone":"Asia/Tokyo", "missed":"skip", "overlap":"skip" """)]
    [InlineData(""" "cron":"@yearly" """)]
    [InlineData(""" "everyMs":86400001, "startAt":"2090-01-01T00:00:00.123Z", "endAt":"2091-01-01T00:00:00Z" """)]
    [InlineData(""" "everyMonths":3, "startAt":"2090-01-31T00:00:00Z", "missed":"one" """)]
    [InlineData(""" "cron":"@yearly", "job":{"payloadBase64":"AAE=","contentType":"image/png"} """)]
    [InlineData(
        """
            "cron":"@yearly", "job":{"payload":{"id":12345678901234567890123,"rate":1.0},"type":"bill","tags":["a"],
            "headers":{"h":"é"},"source":"shop","priority":7,"delayMs":5,"maxAttempts":3,"group":"g","limits":["l"],
            "unique":{"key":"k","until":"window","windowMs":1000,"onConflict":"reject"},"timeoutMs":2000,"keepMs":3000,
            "retry":{"backoff":"fixed","baseMs":10,"maxMs":20,"jitter":0.5},"expireAfterMs":4000,"keepDeadMs":5000}
            """
    )]
    public async Task ADefinitionSurvivesARoundTrip(string fields)
    {
        byte[] body = Encoding.UTF8.GetBytes($$"""{"queue":"q",{{fields}}}""");
        await _client.Api.SendAsync(new ApiRequest(HttpMethod.Put, ApiRequest.SchedulePath(_name)) { Body = new(body) }, default);
        ScheduleInfo before = (await _client.GetScheduleAsync(_name))!;

        ScheduleInfo after = await _client.PutScheduleAsync(_name, before.ToNewSchedule());

        Assert.True(JsonNode.DeepEquals(JsonNode.Parse(before.Job?.Text!), JsonNode.Parse(after.Job?.Text!)), after.Job?.Text);
        Assert.Equal(before.NextRuns, after.NextRuns);
        Assert.Equal(before, after with { NextRuns = before.NextRuns, Job = before.Job, ETag = before.ETag });
    }

    [Fact]
    public void AHiddenPayloadCanOnlyBeReplaced()
    {
        var hidden = new ScheduleInfo
        {
            Name = "n",
            Queue = "q",
            PayloadHidden = true,
        };
        Assert.Throws<InvalidOperationException>(hidden.ToNewSchedule);
        Assert.Equal("bill", hidden.ToNewSchedule(new() { Type = "bill" }).Job!.Type);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    [InlineData("\"1\"")]
    [InlineData("1\r\n")]
    public void AMissingOrMalformedETagIsNotTakenForNoCondition(string? etag) =>
        Assert.ThrowsAny<ArgumentException>(() => ScheduleCondition.IfMatch(etag));

    [Fact]
    public async Task AStaleETagStopsEveryWrite()
    {
        ScheduleCondition stale = ScheduleCondition.IfMatch((await _client.PutScheduleAsync(_name, Monthly)).ETag);
        await _client.PutScheduleAsync(_name, Monthly with { EveryMonths = 2 });

        await AssertMismatchAsync(Admin.PauseScheduleAsync(_name, stale));
        await AssertMismatchAsync(Admin.ResumeScheduleAsync(_name, stale));
        await AssertMismatchAsync(Admin.RunScheduleAsync(_name, stale));
        await AssertMismatchAsync(Admin.BackfillScheduleAsync(_name, Start, Start.AddDays(1), new() { Condition = stale }));
        await AssertMismatchAsync(Admin.DeleteScheduleAsync(_name, stale));
        Assert.True(await _client.GetScheduleAsync(_name) is { Paused: false, LastJob: null });

        await _client.DeleteScheduleAsync(_name);
        Assert.False(await Admin.DeleteScheduleAsync(_name, stale));
        Assert.Null(await Admin.PauseScheduleAsync(_name, stale));
        Assert.Null(await Admin.BackfillScheduleAsync(_name, Start, Start.AddDays(1)));
    }

    [Fact]
    public async Task EveryConditionalWriteSurvivesALostResponse()
    {
        _network.LosesEveryOtherResponse = true;
        ScheduleInfo created = await _client.PutScheduleAsync(_name, Monthly with { Condition = ScheduleCondition.IfAbsent });
        ScheduleInfo changed = await _client.PutScheduleAsync(_name, created.ToNewSchedule() with { Queue = _name + "-moved" });
        ScheduleCondition current = ScheduleCondition.IfMatch(changed.ETag);

        Assert.True((await Admin.PauseScheduleAsync(_name, current))!.Paused);
        Assert.False((await Admin.ResumeScheduleAsync(_name, current))!.Paused);
        EnqueuedJob job = (await Admin.RunScheduleAsync(_name, current))!;
        Assert.True(await Admin.DeleteScheduleAsync(_name, current));

        Assert.Equal(12, _network.Keys.Count);
        Assert.Equal([job.Id], (await JobsAsync()).Select(each => each.Id));
    }

    [Fact]
    public async Task ABackfillEnqueuesItsDryRunOnceDespiteALostResponse()
    {
        await _client.PutScheduleAsync(_name, Monthly);
        DateTimeOffset[] times = [Start, Start.AddMonths(1), Start.AddMonths(2).AddHours(-1)];
        DateTimeOffset to = Start.AddMonths(3).AddHours(-1);
        Backfill preview = (await Admin.BackfillScheduleAsync(_name, Start, to, new() { DryRun = true }))!;
        Assert.Equal(times.Select(time => new BackfillJob { ScheduledFor = time }), preview.Jobs);
        Assert.Empty(await JobsAsync());

        _network.LosesEveryOtherResponse = true;
        Backfill backfill = (await Admin.BackfillScheduleAsync(_name, Start, to))!;

        Assert.Equal(times, backfill.Jobs.Select(job => job.ScheduledFor));
        Assert.Equal(backfill.Jobs.Select(job => job.Id), (await JobsAsync()).Select(job => job.Id));
    }

    [Fact]
    public async Task AnUnconditionalPutOrDeleteUsesNoKey()
    {
        await _client.PutScheduleAsync(_name, Monthly);
        await _client.DeleteScheduleAsync(_name);
        Assert.Equal([null, null], _network.Keys);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AFilterAppliesToEveryPage()
    {
        string[] names = [.. Enumerable.Range(0, 1001).Select(i => $"{_name}:{i:D4}")];
        await Task.WhenAll(names.Select(name => _client.PutScheduleAsync(name, Monthly)));
        await _client.PutScheduleAsync($"{_name}:other", Monthly with { Queue = "other" });
        await _client.PutScheduleAsync($"z{_name}", Monthly);

        Assert.Equal([.. names, $"{_name}:other"], await NamesAsync(new() { Prefix = _name }));
        Assert.Equal([.. names, $"z{_name}"], await NamesAsync(new() { Queue = _name }));
        Assert.Equal(names, await NamesAsync(new() { Prefix = _name, Queue = _name }));

        ValueTask<List<string>> NamesAsync(ScheduleFilter filter) =>
            Admin.ListSchedulesAsync(filter).Select(schedule => schedule.Name).ToListAsync();
    }

    private static async Task AssertMismatchAsync(Task write) =>
        Assert.Equal("version_mismatch", (await Assert.ThrowsAsync<RaftQueueException>(() => write)).Code);

    private ValueTask<JobInfo[]> JobsAsync() => Admin.ListJobsAsync(new() { Schedule = _name }).ToArrayAsync();

    /// <summary>Records the key of each write, and can lose a write's response after the node has applied it.</summary>
    private sealed class Network() : DelegatingHandler(new OpenApiValidationHandler(new SocketsHttpHandler()))
    {
        private bool _hasLost;

        public bool LosesEveryOtherResponse { get; set; }

        public ConcurrentQueue<string?> Keys { get; } = new();

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            HttpResponseMessage response = await base.SendAsync(request, cancellationToken);
            if (request.Method == HttpMethod.Get)
                return response;
            Keys.Enqueue(request.Headers.TryGetValues("Idempotency-Key", out IEnumerable<string>? key) ? key.Single() : null);
            _hasLost = LosesEveryOtherResponse && !_hasLost;
            if (!_hasLost)
                return response;
            response.Dispose();
            throw new HttpRequestException(HttpRequestError.ResponseEnded);
        }
    }
}
