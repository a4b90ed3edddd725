using Confluent.Kafka;
using RaftQueue.Client;
using RaftQueue.Client.Administration;

namespace RaftQueue.Kafka.Tests;

// Tests of --forward. The outbox suite tests it with killed processes. A job with one attempt would die of any failure.
public sealed partial class RelayTests
{
    [Fact]
    public async Task AForwardedJobBecomesARecordWithItsGroupAsTheKey()
    {
        const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        CreatedToken token = await _client.Administration.CreateTokenAsync(new NewToken("shapes", [TokenRole.Work], ["shapes"]));
        var headers = new Dictionary<string, string> { ["traceparent"] = Trace, ["raftqueue-job-id"] = "forged" };
        IReadOnlyList<EnqueuedJob> jobs = await _client.EnqueueBatchAsync(
            "shapes",
            [
                new NewJob
                {
                    Group = "ada",
                    Type = "booked",
                    Payload = JsonText.Parse("""{"n": 1.0}"""),
                    Headers = headers,
                },
                new NewJob
                {
                    Group = "ada",
                    Priority = 9,
                    PayloadBytes = [0, 1, 2],
                    ContentType = "application/avro",
                },
                new NewJob(),
                new NewJob
                {
                    Group = "grace",
                    Payload = JsonText.Parse("{}"),
                    Headers = new Dictionary<string, string> { ["content-type"] = "application/cloudevents+json" },
                },
            ]
        );
        using Relay forwarder = Start("shapes", "--forward", "shapes", "--drain", "--token", token.Secret);
        await forwarder.WaitForOutputAsync("jobs forwarded: 4");
        Assert.Equal(0, await forwarder.ExitAsync());

        IReadOnlyList<Message<string, string>> records = await _kafka.ReadAsync("shapes", records => records.Count >= 4);
        Message<string, string>[] ada = [.. records.Where(record => record.Key == "ada")];
        Assert.Equal(["""{"n": 1.0}""", "\0\u0001\u0002"], ada.Select(record => record.Value));
        Assert.Equal(
            [jobs[0].Id, "booked", "application/json", Trace],
            new[] { "raftqueue-job-id", "raftqueue-job-type", "content-type", "traceparent" }.Select(name =>
                MockKafka.Header(ada[0], name)
            )
        );
        Assert.Equal("application/avro", MockKafka.Header(ada[1], "content-type"));
        Assert.Null(Assert.Single(records, record => record.Key is null).Value);
        Message<string, string> grace = Assert.Single(records, record => record.Key == "grace");
        Assert.Equal("application/cloudevents+json", MockKafka.Header(grace, "content-type"));
        Assert.Equal(4, (await _client.Administration.GetQueueAsync("shapes"))!.Counts.Succeeded);
    }

    [Fact]
    public async Task AKafkaOutageAndAStopDuringItUseNoAttempt()
    {
        _kafka.SetAvailable(false);
        string[] jobs = await EnqueueWithOneAttemptAsync("outage", "ada", "ada");
        using Relay stopped = Start("outage", "--forward", "outage", "--drain");
        await stopped.WaitForOutputAsync("Kafka is not responding");
        Assert.Equal([JobState.Leased, JobState.Blocked], await StatesAsync(jobs));
        Assert.Equal(1, await stopped.StopAsync(Run.SigTerm));
        Assert.Equal([JobState.Ready, JobState.Blocked], await StatesAsync(jobs));

        using Relay next = Start("outage", "--forward", "outage");
        await Run.UntilAsync("the job is leased again", async () => (await StatesAsync(jobs))[0] == JobState.Leased);
        _kafka.SetAvailable(true);
        await Run.UntilAsync("both jobs succeed", async () =>
            (await StatesAsync(jobs)).All(state => state == JobState.Succeeded)
        );
        Assert.Equal(jobs, await ForwardedAsync("outage", 2));
        Assert.Equal(0, await next.StopAsync(Run.SigTerm));
    }

    [Fact]
    public async Task ARejectedRecordBlocksOnlyItsKeyUntilItsJobIsCancelled()
    {
        var large = new NewJob
        {
            Group = "ada",
            MaxAttempts = 1,
            Payload = JsonText.FromString(new string('x', 4000)),
        };
        string[] ada =
        [
            (await _client.EnqueueBatchAsync("rejected", [large]))[0].Id,
            .. await EnqueueWithOneAttemptAsync("rejected", "ada"),
        ];
        using var scratch = new Scratch();
        await File.WriteAllTextAsync(scratch.Path("settings"), "message.max.bytes = 3000\n");
        using Relay forwarder = Start("rejected", "--forward", "rejected", "--kafka-settings", scratch.Path("settings"));
        await forwarder.WaitForOutputAsync($"Kafka rejected job {ada[0]}");
        string[] grace = await EnqueueWithOneAttemptAsync("rejected", "grace");
        Assert.Equal(grace, await ForwardedAsync("rejected", 1));
        Assert.Equal(JobState.Blocked, (await StatesAsync(ada))[1]);

        await _client.CancelAsync(ada[0]);
        Assert.Equivalent(new[] { grace[0], ada[1] }, await ForwardedAsync("rejected", 2), strict: true);
    }

    [Theory]
    [InlineData(ErrorCode.TopicAuthorizationFailed, 1, "--drain=false")]
    [InlineData(ErrorCode.MsgSizeTooLarge, 2, "--drain")] // The record is also rejected when it is sent alone.
    public async Task TheForwarderReleasesItsJobsAndFailsIfItCannotContinue(ErrorCode error, int count, string option)
    {
        string name = error.ToString();
        string[] jobs = await EnqueueWithOneAttemptAsync(name, "ada", "ada");
        _kafka.Reject(MockKafka.Request.Produce, error, count);
        using Relay forwarder = Start(name, "--forward", name, option);
        await forwarder.WaitForOutputAsync($"Kafka: topic {name}, job {jobs[0]}");
        Assert.Equal(1, await forwarder.ExitAsync());
        await Run.UntilAsync("the job is ready", async () => await StatesAsync(jobs) is [JobState.Ready, JobState.Blocked]);
    }

    [Theory]
    [InlineData("only one topic", "--forward=mail", "--forward=mail=other")]
    [InlineData("no queue is forwarded to the topic mixed", "--forward=mail=other", "--drain")]
    [InlineData("not a valid topic name", "--forward=mail=a:b", "--drain")]
    [InlineData("--payload cannot be used with --forward", "--forward=mail", "--payload")]
    [InlineData("--drain cannot be used without --forward", "--queue=mail", "--drain")]
    public async Task ConflictingOptionsAreAUsageError(string error, string mode, string option)
    {
        using Relay relay = Start("mixed", mode, option);
        await relay.WaitForOutputAsync(error);
        Assert.Equal(2, await relay.ExitAsync());
    }

    private async Task<string[]> EnqueueWithOneAttemptAsync(string queue, params string[] groups)
    {
        NewJob[] jobs = [.. groups.Select(group => new NewJob { Group = group, MaxAttempts = 1 })];
        return [.. (await _client.EnqueueBatchAsync(queue, jobs)).Select(job => job.Id)];
    }

    private Task<JobState[]> StatesAsync(string[] jobs) =>
        Task.WhenAll(jobs.Select(async job => (await _client.GetJobAsync(job))!.State));

    /// <summary>Waits for that many records, and returns the ids of their jobs.</summary>
    private async Task<string[]> ForwardedAsync(string topic, int count) =>
        [
            .. (await _kafka.ReadAsync(topic, records => records.Count >= count)).Select(record =>
                MockKafka.Header(record, "raftqueue-job-id")
            ),
        ];
}
