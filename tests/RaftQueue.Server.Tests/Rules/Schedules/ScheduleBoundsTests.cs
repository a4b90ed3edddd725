using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.LongJobs;
using static RaftQueue.Server.Tests.Rules.ScheduleRequests;

namespace RaftQueue.Server.Tests.Rules;

/// <summary>The start, the end and the monthly anchor of a schedule.</summary>
public sealed class ScheduleBoundsTests
{
    [Fact]
    public Task BillingOnThe31stRunsEveryMonthBetweenTwoDates() =>
        RunAsync(node =>
        {
            node.Put(
                "'everyMonths':1,'startAt':'2027-01-31T08:00:00Z','endAt':'2027-05-31T07:00:00Z','timeZone':'Europe/Berlin'"
            );
            node.AdvanceTo("2027-09-01T00:00:00Z");
            Assert.Equal(["01-31T08:00", "02-28T08:00", "03-31T07:00", "04-30T07:00"], node.Fired().Select(time => time[5..16]));
            JsonNode ended = node.Schedule();
            Assert.Equal(
                (true, "[]", "all", null),
                ((bool?)ended["ended"], ended["nextRuns"]!.ToJsonString(), (string?)ended["missed"], ended["lastError"])
            );
        });

    [Theory]
    [InlineData(0, "0 100 200")]
    [InlineData(-59, "-59 41 141 241")]
    [InlineData(-61, "39 139 239")]
    [InlineData(-1_030, "70 170")]
    [InlineData(150, "150")]
    public Task AnIntervalCountsFromItsStartAndARecentStartFires(int start, string fired) =>
        RunAsync(node =>
        {
            node.Put($"'everyMs':100000,'startAt':'{At(start)}','endAt':'{At(250)}'");
            node.Advance(1_000_000);
            Assert.Equal(fired, string.Join(' ', node.FiredSeconds()));
        });

    [Fact]
    public Task ACronExpressionStartsInclusivelyAndEndsExclusively() =>
        RunAsync(node =>
        {
            node.Put($"'cron':'* * * * *','startAt':'{At(120)}','endAt':'{At(240)}'");
            node.Advance(1_000_000);
            Assert.Equal([120, 180], node.FiredSeconds());
        });

    [Fact]
    public Task ALaterPutNeverFiresForThePast() =>
        RunAsync(node =>
        {
            node.Put("'everyMs':9000000");
            node.Put($"'everyMs':100000,'startAt':'{At(-10)}','missed':'all'");
            node.Advance(100_000);
            Assert.Equal([90], node.FiredSeconds());
        });

    [Theory]
    [InlineData("all", 50)]
    [InlineData("one", 1)]
    [InlineData("skip", 0)]
    public Task MissedCoversAnOutageAcrossTheEnd(string missed, int count) =>
        RunAsync(node =>
        {
            node.Put($"'everyMs':100000,'startAt':'{At(100)}','endAt':'{At(5_050)}','missed':'{missed}'");
            node.StayDownUntil(At(90_000));
            Assert.Equal(Enumerable.Range(51 - count, count).Select(run => run * 100L), node.FiredSeconds());
            Assert.True((bool?)node.Schedule()["ended"]);
        });

    [Fact]
    public Task AnEndedScheduleIsNotOverdueAndWritesNothing() =>
        RunAsync(node =>
        {
            node.Put($"'everyMs':1000,'endAt':'{At(30)}','overlap':'skip'");
            node.Advance(100_000);
            long syncs = node.Node.Syncs;
            node.Advance(400 * LongJobNode.DayMs);
            Assert.Equal(syncs, node.Node.Syncs);
            Assert.All(node.Node.Status.Shards, shard => Assert.Equal(0, shard.ScheduleOverdueMs));
            node.Node.Restart();
            Assert.All(node.Node.Status.Shards, shard => Assert.Equal(0, shard.ScheduleOverdueMs));
            Assert.Single(node.Fired());
        });

    [Theory]
    [InlineData(3, "$a")]
    [InlineData(3, "$b")]
    [InlineData(40, "$a")]
    [InlineData(40, "$b")]
    public Task ALaterEndKeepsTheDueOccurrencesAndOmitsThoseSinceTheFormerEnd(int due, string queue) =>
        RunAsync(node =>
        {
            string timing = $"'everyMs':100000,'startAt':'{At(100)}','missed':'all'";
            node.Put($"{timing},'endAt':'{At((due * 100) + 50)}'");
            node.Ok(LongJobNode.Expand("PUT /v1/quotas/$a"), "{'maxBytes':1}");
            node.AdvanceTo(At(9_950));
            Assert.Empty(node.Fired());
            Assert.Null(node.Schedule()["ended"]);

            node.Put($"{timing},'endAt':'{At(10_150)}'", queue);
            node.Send("DELETE /v1/quotas/$a");
            node.AdvanceTo(At(20_000));
            Assert.Equal([.. Enumerable.Range(1, due).Select(run => run * 100L), 10_000, 10_100], node.FiredSeconds());
        });

    [Theory]
    [InlineData("'everyMonths':1,'startAt':'2027-01-30T23:30:00Z'", "UTC", "Asia/Tokyo", "2027-02-28T00:00:00Z")]
    [InlineData("'everyMonths':1,'startAt':'2027-01-30T23:30:00Z'", "Asia/Tokyo", "UTC", "2027-02-28T00:00:00Z")]
    [InlineData("'everyMonths':1,'startAt':'2027-01-30T23:30:00Z'", "Asia/Tokyo", "UTC", "2027-02-10T00:00:00Z")]
    [InlineData("'cron':'0 9 20 * *'", "Asia/Tokyo", "America/Los_Angeles", "2027-02-20T05:00:00Z")]
    [InlineData("'cron':'0 9 20 * *'", "America/Los_Angeles", "Asia/Tokyo", "2027-02-20T05:00:00Z")]
    public Task AChangeOfZoneNeitherRepeatsNorOmitsAMonth(string timing, string before, string after, string changeAt) =>
        RunAsync(node =>
        {
            node.Put($"{timing},'timeZone':'{before}'");
            node.AdvanceTo(changeAt);
            node.Put($"{timing},'timeZone':'{after}'", "$b");
            node.AdvanceTo("2027-05-10T00:00:00Z");
            Assert.Equal(["2027-01", "2027-02", "2027-03", "2027-04"], node.Fired().Select(time => time[..7]));
        });

    [Theory]
    [InlineData("'everyMonths':1", "/startAt")]
    [InlineData("'everyMonths':0,'startAt':'2030-01-01T00:00:00Z'", "/everyMonths")]
    [InlineData("'everyMonths':1,'cron':'@daily','startAt':'2030-01-01T00:00:00Z'", "/everyMonths")]
    [InlineData("'everyMonths':1,'everyMs':1000,'startAt':'2030-01-01T00:00:00Z'", "/everyMonths")]
    [InlineData("'everyMonths':1,'startAt':'2030-01-01T00:00:00Z','dayMatch':'both'", "/dayMatch")]
    [InlineData("'everyMonths':1,'startAt':'2030-01-01T00:00:00Z','timeZone':'Mars/Base'", "/timeZone")]
    [InlineData("'everyMonths':12,'startAt':'1965-06-10T00:00:00Z'", "/startAt")]
    [InlineData("'everyMs':1000,'startAt':'9999-12-31T00:00:00Z'", "/startAt")]
    [InlineData("'everyMs':1000,'startAt':'2030-01-01'", "/startAt")]
    [InlineData("'everyMs':1000,'startAt':'2030-01-02T00:00:00Z','endAt':'2030-01-01T00:00:00Z'", "/endAt")]
    public Task AnInvalidTimingNamesItsField(string members, string pointer) =>
        RunAsync(node =>
            Assert.Equal([pointer], node.Send($"PUT {ScheduleRequests.Path}", $"{{'queue':'q',{members}}}").Pointers)
        );

    [Fact]
    public Task ASecondPassedEndIsExtendedOnlyAfterTheBacklogOfTheFirst() =>
        RunAsync(node =>
        {
            string timing = $"'everyMs':100000,'startAt':'{At(100)}','missed':'all'";
            node.Put($"{timing},'endAt':'{At(4_050)}'");
            node.Ok("PUT /v1/quotas/$a", "{'maxBytes':1}");
            node.AdvanceTo(At(4_950));
            node.Put($"{timing},'endAt':'{At(5_050)}'");
            node.AdvanceTo(At(5_950));
            Assert.Equal("wrong_state", node.Send("PUT /v1/schedules/s", $"{{'queue':'$a',{timing}}}").Code);

            node.Send("DELETE /v1/quotas/$a");
            node.AdvanceTo(At(6_950));
            node.Put(timing);
            node.AdvanceTo(At(7_050));
            Assert.Equal([.. Enumerable.Range(1, 40).Select(run => run * 100L), 5_000, 7_000], node.FiredSeconds());
        });

    [Fact]
    public Task WritingBackTheDefaultZoneIsNoChange() =>
        RunAsync(node =>
        {
            const string Timing = "'cron':'* * * * *','missed':'all'";
            string? tag = (string?)node.Put(Timing)["etag"];
            node.Ok("PUT /v1/quotas/$a", "{'maxBytes':1}");
            node.AdvanceTo(At(130));
            node.Send("DELETE /v1/quotas/$a");
            Assert.Equal(tag, (string?)node.Put($"{Timing},'timeZone':'UTC'")["etag"]);
            node.AdvanceTo(At(170));
            Assert.Equal([60, 120], node.FiredSeconds());
        });

    [Fact]
    public Task AScheduleCanEndBeforeItsFirstRun() =>
        RunAsync(node =>
        {
            Assert.True((bool?)node.Put($"'everyMonths':1,'startAt':'{At(100)}','endAt':'{At(100)}'")["ended"]);
            node.Advance(LongJobNode.DayMs);
            Assert.Empty(node.Fired());
        });

    private static Task RunAsync(Action<LongJobNode> test) => LongJobNode.RunAsync(3, test);
}
