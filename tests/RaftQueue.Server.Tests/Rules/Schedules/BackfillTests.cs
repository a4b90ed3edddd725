using RaftQueue.Server.Tests.LongJobs;
using static RaftQueue.Server.Tests.Rules.ScheduleRequests;

namespace RaftQueue.Server.Tests.Rules;

public sealed class BackfillTests
{
    private const string Minutely = "'cron':'* * * * *'";

    [Fact]
    public Task ABackfillEnqueuesWhatItsDryRunLists() =>
        RunAsync(node =>
        {
            node.Put("'everyMonths':1,'startAt':'2026-08-31T09:00:00Z','endAt':'2026-12-01T00:00:00Z','overlap':'skip'", "$c");
            node.Ok("POST /v1/schedules/s/pause");
            Reply listed = Backfill(node, -40_000_000, 0, ",'dryRun':true");
            Assert.Equal(200, listed.Status);
            Assert.Equal(["08-31", "09-30", "10-31", "11-30"], TimesOf(listed).Select(time => time[5..10]));
            Assert.Empty(node.Fired());

            Reply done = Backfill(node, -40_000_000, 0);
            Assert.Equal(201, done.Status);
            Assert.Equal(TimesOf(listed), node.Fired());
            Assert.All(done.Json["jobs"]!.AsArray(), job =>
                Assert.Equal((string?)job!["scheduledFor"], (string?)node.Job((string)job["id"]!)["scheduledFor"])
            );
        });

    [Fact]
    public Task ABackfillRepeatsOccurrencesFromItsStartUntilBeforeItsEnd() =>
        RunAsync(node =>
        {
            node.Put(Minutely);
            node.Advance(200_000);
            Assert.Equal(201, Backfill(node, 60, 180).Status);
            Assert.Equal([60, 60, 120, 120, 180], node.FiredSeconds());
            Reply none = Backfill(node, 61, 120);
            Assert.Equal((200, 0), (none.Status, TimesOf(none).Length));
        });

    [Theory]
    [InlineData(Minutely, -60_000, 0, 1_000, null)]
    [InlineData(Minutely, -60_001, 1, 0, "more than 1,000")]
    [InlineData(Minutely, -60, 60, 0, "future")]
    [InlineData(Minutely, -60, -60, 0, "after from")]
    [InlineData("'everyMs':1000", -60, 0, 0, "startAt")]
    public Task ThePeriodIsBounded(string timing, int from, int to, int jobs, string? error) =>
        RunAsync(node =>
        {
            node.Put(timing);
            Reply reply = Backfill(node, from, to);
            Assert.Equal((error is null ? 201 : 400, jobs), (reply.Status, node.Fired().Length));
            Assert.Contains(error ?? "", (string?)reply.Json["detail"] ?? "", StringComparison.Ordinal);
        });

    [Theory]
    [InlineData("'unique':{'key':'k'}", null, null, "unique_conflict")]
    [InlineData("'unique':{'key':'k','onConflict':'replace'}", null, null, "unique_conflict")]
    [InlineData("'unique':{'key':'k','until':'window','windowMs':3600000}", null, null, "unique_conflict")]
    [InlineData("'payload':{'id':1}", "PATCH /v1/queues/$a", "{'uniqueBy':['/id']}", "unique_conflict")]
    [InlineData("'payload':1", "PATCH /v1/queues/$a", "{'maxJobs':99}", "queue_full")]
    [InlineData("'payload':1", "PUT /v1/quotas/*", "{'maxBytes':10000}", "quota_exceeded")]
    [InlineData("'payload':'LARGE'", null, null, "payload_too_large")]
    public Task ABackfillThatDoesNotFitEnqueuesNothing(string job, string? request, string? body, string code) =>
        RunAsync(node =>
        {
            node.Put($"{Minutely},'job':{{{job.Replace("LARGE", new string('x', 200_000), StringComparison.Ordinal)}}}");
            if (request is not null)
                node.Ok(request, body);
            Assert.Equal(code, Backfill(node, -6_000, 0).Code);
            Assert.Empty(node.Fired());
            Assert.Equal(201, Backfill(node, -60, 0).Status);
        });

    [Fact]
    public Task AWindowOfOnePeriodDropsNeitherABackfilledRunNorTheNextOne() =>
        RunAsync(node =>
        {
            node.Advance(10_000);
            node.Put($"{Minutely},'job':{{'unique':{{'key':'k','until':'window','windowMs':60000}}}}");
            Assert.Equal(201, Backfill(node, -120, 10).Status);
            Assert.Equal("unique_conflict", Backfill(node, -180, -120).Code);
            node.Advance(60_000);
            Assert.Equal([-120, -60, 0, 60], node.FiredSeconds());
        });

    private static Reply Backfill(LongJobNode node, long from, long to, string members = "") =>
        node.Send("POST /v1/schedules/s/backfill", $"{{'from':'{At(from)}','to':'{At(to)}'{members}}}");

    private static string[] TimesOf(Reply reply) =>
        [.. reply.Json["jobs"]!.AsArray().Select(job => (string)job!["scheduledFor"]!)];

    private static Task RunAsync(Action<LongJobNode> test) => LongJobNode.RunAsync(3, test);
}
