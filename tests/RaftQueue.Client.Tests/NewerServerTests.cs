using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Checks that the fields and values that a newer server adds do not make a call or a worker fail.</summary>
public sealed class NewerServerTests
{
    private const string Later = """ "later":{"id":[1]} """;

    private const string NewerJob = $$"""
        {"id":"j","queue":"q",{{Later}},"state":"paused","reason":"later","onDependencyFailure":"later",
         "retry":{"backoff":"later",{{Later}} },"attempts":[{"attempt":1,"outcome":"later",{{Later}} }],
         "lease":{"token":"t","remainingMs":30000,{{Later}} } }
        """;

    [Fact]
    public void EveryEnumReadsAnUnknownValue()
    {
        Type[] enums = [.. typeof(JobInfo).Assembly.GetExportedTypes().Where(type => type.IsEnum)];
        Assert.Contains(typeof(JobState), enums);
        Assert.All(enums.Where(type => ClientJson.Default.GetTypeInfo(type) is not null), type =>
            Assert.Equal("Unknown", JsonSerializer.Deserialize("\"later\"", type, ClientJson.Default)?.ToString())
        );
    }

    [Fact]
    public void ALeasedJobReadsAnUnknownState()
    {
        JobInfo job = ReplyReader.Leased("""{"jobs":[{"id":"j","queue":"q","state":"paused"}]}"""u8).Jobs[0];
        Assert.Equal(JobState.Unknown, job.State);
    }

    [Fact]
    public void TheDefaultOfASettingIsThatOfTheServer()
    {
        Enum[] defaults =
        [
            Backoff.Exponential,
            DayMatch.Either,
            DependencyFailureBehavior.Die,
            LimitScope.Cluster,
            MissedRuns.One,
            QueueFullBehavior.Reject,
            ScheduleOverlap.Allow,
            UniqueConflict.Return,
            UniqueUntil.Finished,
        ];
        Assert.All(defaults, value => Assert.Equal(Enum.ToObject(value.GetType(), 0), value));
    }

    [Fact]
    public async Task AJobKeepsItsUnknownReasonAndOutcome()
    {
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(200, NewerJob)).Client();
        JobInfo job = (await client.GetJobAsync("j"))!;
        Assert.Equal((JobState.Unknown, "later", "later"), (job.State, job.Reason, job.Attempts[0].Outcome));
    }

    [Fact]
    public async Task AnUnknownErrorCodeIsPassedToTheCaller()
    {
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(403, $$"""{"code":"later",{{Later}} }""")).Client();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.EnqueueAsync("q", new NewJob()));
        Assert.Equal(("later", false), (error.Code, error.IsOutcomeUnknown));
    }

    [Fact]
    public async Task AWorkerRunsAndFinishesAJobWithUnknownFields()
    {
        var queue = new FakeQueue($$"""1,{{Later}},"reason":"later","attempts":[{"outcome":"later",{{Later}} }]""");
        using RaftQueueClient client = queue.Servers.Client();
        var options = new WorkerOptions { Queues = ["q"], StopWhenEmpty = true };
        await new Worker(client, options, (_, _) => Task.FromResult(JobOutcome.Done())).RunAsync(CancellationToken.None);
        Assert.Single(queue.Calls("ack"));
    }

    [Fact]
    public async Task AnUnknownLeaseStatusIsRetried()
    {
        int calls = 0;
        using RaftQueueClient client = new FakeServers(_ =>
            FakeServers.Json(200, $$"""{"results":[{"token":"t","status":"{{(++calls == 1 ? "later" : "ok")}}",{{Later}} }]}""")
        ).Client();
        Assert.Equal((LeaseStatus.Ok, 2), ((await client.Leases.AckAsync("t")).Status, calls));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("[1]")]
    public async Task EventsOfAnUnknownTypeAreSkipped(string data)
    {
        string stream = $"id: 1\nevent: later\ndata: {data}\n\nid: 2\ndata: {{\"job\":\"j\",\"to\":\"paused\",{Later}}}\n\n";
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(200, stream)).Client();
        await using IAsyncEnumerator<JobEvent> events = client.Administration.WatchJobsAsync().GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());
        Assert.Equal(("2", "j", JobState.Unknown), (events.Current.Id, events.Current.Job, events.Current.To));
    }
}
