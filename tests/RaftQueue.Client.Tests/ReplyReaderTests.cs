using System.Net;
using System.Text;
using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>
/// Checks that the hand-written response parser, which exists for speed, produces the same results as the source-generated JSON
/// serializer.
/// </summary>
public sealed class ReplyReaderTests
{
    private const string Time = "\"2026-01-02T03:04:05.678Z\"";

    /// <summary>The members that every leased job has.</summary>
    private static readonly string[] Usual =
    [
        "\"tags\":[]",
        "\"headers\":{}",
        "\"state\":\"leased\"",
        "\"priority\":3",
        "\"attempt\":2",
        "\"maxAttempts\":25",
        "\"runs\":4",
        "\"version\":5",
        $"\"createdAt\":{Time}",
        "\"runAt\":\"2026-01-03T00:00:00.000Z\"",
        "\"startedAt\":\"2026-01-04T00:00:00.000Z\"",
        "\"payload\":\"x\"",
        $$"""  "attempts":[{"attempt":2,"worker":"w","startedAt":{{Time}},"outcome":"running"}]""",
        $$"""  "lease":{"token":"t","fence":7,"expiresAt":{{Time}},"remainingMs":30000}""",
    ];

    public static TheoryData<string> Members =>
        [
            "\"type\":\"Mail\"",
            "\"source\":\"shop\"",
            "\"group\":\"g\\u00e4\\n\"",
            "\"uniqueKey\":\"k\"",
            "\"error\":\"why\"",
            "\"limits\":[\"stripe\"]",
            "\"tags\":[\"a\",\"b\"]",
            "\"headers\":{\"a name that is longer than any\":\"1\",\"\\u00e4\":\"2\"}",
            "\"state\":\"scheduled\"",
            "\"state\":\"of_a_later_version\"",
            "\"priorit\\u0079\":9",
            "\"payload\":null",
            "\"payload\":1.0",
            "\"payload\":{ \"n\": 1, \"n\": [ \"\\u00e4ä\", {} ] }",
            "\"payloadBase64\":\"AQI=\"",
            "\"cancelRequested\":true",
            "\"aMemberOfALaterVersion\":{\"id\":\"other\"}",
            "\"origin\":{\"id\":\"o\",\"queue\":\"p\"}",
            $$"""  "attempts":[{"attempt":1,"worker":"v","startedAt":{{Time}},"endedAt":{{Time}},"outcome":"failed","error":"e"},{"attempt":2,"outcome":"late"}]""",
            $$"""  "lease":{"token":"t","worker":"w","fence":7,"expiresAt":{{Time}}}""",
        ];

    [Theory]
    [MemberData(nameof(Members))]
    public void AJobIsTheSameEitherWay(string member)
    {
        string name = member.Trim().Split(':')[0];
        string job = JobOf(
            "other",
            Usual.Where(usual => !usual.Trim().StartsWith(name, StringComparison.Ordinal)).Append(member)
        );
        AssertSame(JobOf("q", Usual), job, JobOf("q", Usual));
    }

    [Fact]
    public void AJobWithAMissingMemberIsTheSameEitherWay() =>
        AssertSame([.. Usual.Select(missing => JobOf("q", Usual.Where(usual => usual != missing)))]);

    /// <summary>
    /// Only the hand-written parser reuses one string for the queue name, so this test proves that it parses typical jobs without
    /// falling back to the JSON serializer.
    /// </summary>
    [Fact]
    public void UsualJobsShareTheNameOfTheirQueue()
    {
        IReadOnlyList<JobInfo> jobs = ReplyReader
            .Leased(Utf8($$"""{"jobs":[{{JobOf("mail", Usual)}},{{JobOf("mail", Usual)}}]}"""))
            .Jobs;
        Assert.Same(jobs[0].Queue, jobs[1].Queue);
    }

    [Theory]
    [InlineData("""{"id":"a","state":"ready"}""")]
    [InlineData("""{"state":"blocked","id":"a"}""")]
    [InlineData("""{"id":"a","state":"scheduled","duplicate":true,"replaced":true}""")]
    public void AnEnqueuedJobIsTheSameEitherWay(string job) =>
        Assert.Equal(
            Enumerable.Repeat(JsonSerializer.Deserialize(job, ClientJson.Default.EnqueuedJob), 2),
            ReplyReader.Enqueued(Utf8($$"""{"later":[{}],"jobs":[{{job}},{{job}}]}"""))
        );

    [Theory]
    [InlineData("""{"token":"t","status":"ok"}""")]
    [InlineData("""{"token":"t"}""")]
    [InlineData("""{"token":"t","status":"lease_lost"}""")]
    [InlineData("""{"token":"t","status":"invalid","code":"c","detail":"d"}""")]
    [InlineData("""{"token":"t","status":"ok","remainingMs":5,"cancelRequested":true}""")]
    public void AResultIsTheSameEitherWay(string result) =>
        Assert.Equal(
            Enumerable.Repeat(JsonSerializer.Deserialize(result, ClientJson.Default.LeaseResult), 2),
            ReplyReader.Results(Utf8($$"""{"results":[{{result}},{{result}}]}"""))
        );

    [Theory]
    [InlineData("")]
    [InlineData("<html>")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("""{"jobs":{}}""")]
    [InlineData("""{"jobs":[{"id":"a"}""")]
    [InlineData("""{"jobs":[{"id":1}]}""")]
    [InlineData("""{"jobs":[{"state":"ready"}]}""")]
    public async Task AMalformedResponseLeavesTheOutcomeUnknown(string body)
    {
        using RaftQueueClient client = new FakeServers(_ => FakeServers.Json(201, body)).Client();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() =>
            client.EnqueueBatchAsync("q", [new NewJob()])
        );
        Assert.Equal(("bad_reply", true), (error.Code, error.IsOutcomeUnknown));
    }

    /// <summary>
    /// The client must be able to read a response that has no <c>Content-Length</c>, as a proxy or a decompressing handler may
    /// deliver.
    /// </summary>
    [Fact]
    public async Task AResponseWithoutContentLengthIsRead()
    {
        var content = new StringContent("""{"jobs":[{"id":"a"}]}""") { Headers = { ContentLength = null } };
        using RaftQueueClient client = new FakeServers(_ => new(HttpStatusCode.Created) { Content = content }).Client();
        Assert.Equal("a", (await client.EnqueueBatchAsync("q", [new NewJob()])).Single().Id);
    }

    private static string JobOf(string queue, IEnumerable<string> members) =>
        $$"""{"id":"j","queue":"{{queue}}",{{string.Join(',', members)}}}""";

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private static void AssertSame(params string[] jobs) =>
        Assert.Equal(
            jobs.Select(job =>
                JsonSerializer.Serialize(JsonSerializer.Deserialize(job, ClientJson.Default.JobInfo), ClientJson.Default.JobInfo!)
            ),
            ReplyReader
                .Leased(Utf8($$"""{"jobs":[{{string.Join(',', jobs)}}]}"""))
                .Jobs.Select(job => JsonSerializer.Serialize(job, ClientJson.Default.JobInfo))
        );
}
