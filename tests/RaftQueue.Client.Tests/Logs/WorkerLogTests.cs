using System.Text.Json;

namespace RaftQueue.Client.Tests;

/// <summary>Tests how a worker sends the lines of a run.</summary>
public sealed class WorkerLogTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData("ack")]
    [InlineData("nack")]
    [InlineData("reschedule")]
    [InlineData("release")]
    public async Task TheLastLinesAreSentWhenTheRunEnds(string verb)
    {
        var queue = new FakeQueue("1") { RemainingMs = 3_600_000 };
        await RunAsync(queue, TimeSpan.FromHours(1), (run, _) =>
        {
            run.Log("last", "error");
            return Task.FromResult(
                verb switch
                {
                    "ack" => JobOutcome.Done(),
                    "nack" => throw new FormatException(),
                    "reschedule" => JobOutcome.Reschedule(TimeSpan.Zero),
                    _ => JobOutcome.Release(),
                }
            );
        });
        Assert.Single(queue.Calls(verb));
        Assert.Equal(["error last"], Lines(queue.Calls(verb == "release" ? "extend" : verb)[^1]));
    }

    [Fact]
    public async Task ARunThatLogsNothingSendsNothing()
    {
        var queue = new FakeQueue("1") { RemainingMs = 3_600_000 };
        await RunAsync(queue, TimeSpan.FromHours(1), (_, _) => Task.FromResult(JobOutcome.Done()));
        Assert.Equal("""{"token":"t1"}""", Assert.Single(queue.Calls("ack")).GetRawText());
    }

    [Fact]
    public async Task LinesAreSentWhileTheJobRunsAndNotAgain()
    {
        var queue = new FakeQueue("1") { RemainingMs = 3_600_000 };
        await RunAsync(queue, TimeSpan.FromMilliseconds(5), async (run, cancellationToken) =>
        {
            run.Log("first");
            while (run.Logs!.HasUnconfirmed)
                await Task.Delay(5, cancellationToken);
            return JobOutcome.Done();
        });
        Assert.Equal([" first"], queue.Calls("extend").SelectMany(Lines));
        Assert.Empty(Lines(Assert.Single(queue.Calls("ack"))));
    }

    [Fact]
    public void AnUnconfirmedBatchIsRepeatedUnchangedAndStartsTheFinalOne()
    {
        var log = new RunLog();
        log.Add("same", level: null);
        NewLogLine first = Assert.Single(log.NextBatch()!);
        log.Add("same", level: null);
        Assert.Equal([first], log.NextBatch()!);
        IReadOnlyList<NewLogLine> final = log.FinalBatch()!;
        Assert.Equal((2, first), (final.Count, final[0]));
        Assert.NotEqual(first, final[1]);
        Assert.Equal(final, log.FinalBatch());
    }

    [Fact]
    public void TheBufferKeepsTheNewestLinesAndCountsTheOthers()
    {
        var log = new RunLog();
        for (int i = 0; i < 100; i++)
            log.Add($"{i} {new string('€', 20_000)}", level: null);
        IReadOnlyList<NewLogLine> lines = log.FinalBatch()!;
        Assert.Equal(["97 li", "97 €€", "98 €€", "99 €€"], lines.Select(line => line.Message[..5]));
        Assert.Equal(3 + ((16_384 - 3) / 3), lines[1].Message.Length);
    }

    [Theory]
    [InlineData("ack")]
    [InlineData("release")]
    public async Task AJobFinishesAlthoughItsLinesOrReasonAreTooLarge(string verb)
    {
        string[] fields = ["logs", "reason"];
        var queue = new FakeQueue("1")
        {
            Before = request =>
                fields.Any(field => request.Body.Contains($"\"{field}\"", StringComparison.Ordinal))
                    ? FakeServers.Problem(413, "payload_too_large")
                    : null,
        };
        await RunAsync(queue, TimeSpan.FromHours(1), (run, _) =>
        {
            run.Log("line");
            return Task.FromResult(verb == "ack" ? JobOutcome.Done() : JobOutcome.Release(reason: "busy"));
        });
        Assert.Single(queue.Calls(verb));
    }

    [Fact]
    public async Task ABatchThatIsTooLargeLosesOnlyTheLinesThatDoNotFitAlone()
    {
        var accepted = new List<string>();
        Task<LeaseResult>[] batched = [];
        RaftQueueClient? client = null;
        Task<LeaseResult> AckAsync(string token) => client!.Leases.AckAsync(new Ack(token) { Logs = [new NewLogLine(token)] });
        var servers = new FakeServers(request =>
        {
            // These calls are made while the first request is in flight, so they form one batch.
            if (batched.Length == 0)
                batched = [AckAsync("a"), AckAsync("huge"), AckAsync("b")];
            JsonElement[] acks = [.. JsonElement.Parse(request.Body).GetProperty("acks").EnumerateArray()];
            if (acks.SelectMany(Lines).Contains(" huge"))
                return FakeServers.Problem(413, "payload_too_large");
            accepted.AddRange(acks.Select(ack => $"{ack.GetProperty("token")}:{string.Concat(Lines(ack))}"));
            IEnumerable<string> results = acks.Select(ack => $$"""{"token":"{{ack.GetProperty("token")}}","status":"ok"}""");
            return FakeServers.Json(200, $$"""{"results":[{{string.Join(',', results)}}]}""");
        });
        var options = new RaftQueueClientOptions
        {
            Servers = [FakeServers.First],
            HttpMessageHandler = servers,
            MaxBatchWait = TestTimeout,
        };
        using (client = new RaftQueueClient(options))
        {
            await AckAsync("first");
            await Task.WhenAll(batched);
        }

        Assert.Equal(["first: first", "a: a", "huge:", "b: b"], accepted);
    }

    [Fact]
    public async Task ALogIsReadAsTypedLines()
    {
        const string Log =
            """{"logs":[{"attempt":2,"at":"1970-01-01T00:00:00.000Z","level":"info","message":"a"}],"dropped":3}""";
        var servers = new FakeServers(request =>
            request.Path == "/v1/jobs/j/logs" ? FakeServers.Json(200, Log) : FakeServers.Problem(404, "job_not_found")
        );
        using RaftQueueClient client = servers.Client();
        JobLog log = (await client.Administration.GetJobLogsAsync("j"))!;
        Assert.Equal([new JobLogLine(2, DateTimeOffset.UnixEpoch, "info", "a")], log.Lines);
        Assert.Equal(3, log.Dropped);
        Assert.Null(await client.Administration.GetJobLogsAsync("other"));
    }

    internal static string[] Lines(JsonElement item) =>
        item.TryGetProperty("logs", out JsonElement logs) ? [.. logs.EnumerateArray().Select(TextOf)] : [];

    private static string TextOf(JsonElement line) =>
        $"{(line.TryGetProperty("level", out JsonElement level) ? level.GetString() : "")} {line.GetProperty("message")}";

    private static async Task RunAsync(FakeQueue queue, TimeSpan interval, JobHandler handler)
    {
        using RaftQueueClient client = queue.Servers.Client();
        var errors = new List<RaftQueueException>();
        var options = new WorkerOptions
        {
            Queues = ["q"],
            Concurrency = 1,
            StopWhenEmpty = true,
            ProgressInterval = interval,
            OnError = errors.Add,
        };
        await new Worker(client, options, handler).RunAsync(CancellationToken.None).WaitAsync(TestTimeout);
        Assert.Empty(errors);
    }
}
