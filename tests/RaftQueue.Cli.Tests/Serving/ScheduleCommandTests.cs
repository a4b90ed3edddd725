using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Cli.Tests;

/// <summary>The start, end, months, conditions and filters of <c>raftqueue schedules</c>.</summary>
[Trait("Category", "Long")]
public sealed class ScheduleCommandTests(LocalCluster cluster) : IClassFixture<LocalCluster>, IDisposable
{
    private const string Monthly = "--every-months 1 --time-zone Europe/Berlin --queue invoices";

    private readonly RaftQueueClient _client = new(cluster.Http(1));

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task ASubscriptionIsEndedAndReopenedWithoutLosingItsDefinition()
    {
        await OutputAsync($$"""set sub {"id":42} {{Monthly}} --start-at 2020-01-31T09:00 --type bill --overlap skip""");
        ScheduleInfo before = await GetAsync("sub");
        Assert.Equal("sub ended", await OutputAsync("set sub --end-at now"));

        string etag = (await GetAsync("sub")).ETag!;
        Assert.Matches(
            $@"(?s)sub \(ended\)\nwhen: +every month Europe/Berlin\nstart: .*2020-01-31T08:00:00Z\)\nend: .*etag: +{etag}$",
            await OutputAsync("show sub")
        );
        Assert.Matches(
            $@"\nsub +every month Europe/Berlin +invoices +2020-01-31 +\S+ +{etag} +ended$",
            await OutputAsync("--prefix sub")
        );

        Assert.StartsWith("sub runs next at", await OutputAsync("set sub --end-at none"), StringComparison.Ordinal);
        ScheduleInfo after = await GetAsync("sub");
        Assert.Equal(before.NextRuns, after.NextRuns);
        Assert.Equal(before, after with { NextRuns = before.NextRuns, ETag = before.ETag });
    }

    [Fact]
    public async Task ATimeWithoutAnOffsetIsInTheGivenOrStoredZone()
    {
        await OutputAsync($"set zoned {Monthly} --start-at 2090-01-31T09:00");
        await OutputAsync("set zoned --end-at 2090-07-31T09:00");
        ScheduleInfo schedule = await GetAsync("zoned");
        Assert.Equal(Times("2090-01-31T08:00Z", "2090-07-31T07:00Z"), [schedule.StartAt!.Value, schedule.EndAt!.Value]);
        Assert.Equal(Times("2090-01-31T08:00Z", "2090-02-28T08:00Z", "2090-03-31T07:00Z"), schedule.NextRuns.Take(3));

        await OutputAsync("set zoned --start-at 2090-01-31T09:00Z --end-at 2090-07-31T09:00-05:00");
        schedule = await GetAsync("zoned");
        Assert.Equal(Times("2090-01-31T09:00Z", "2090-07-31T14:00Z"), [schedule.StartAt!.Value, schedule.EndAt!.Value]);
    }

    [Fact]
    public async Task EachKindOfTimingReplacesTheOthers()
    {
        await OutputAsync("set kinds --cron @daily --day-match both --time-zone Asia/Tokyo --queue kinds");
        await OutputAsync("set kinds --every-months 3 --start-at 2090-01-01T09:00");
        Assert.Contains("when:     every 3 months Asia/Tokyo\n", await OutputAsync("show kinds"), StringComparison.Ordinal);
        Assert.EndsWith("(2090-01-01T00:00:00Z)", await OutputAsync("set kinds --every 1h"), StringComparison.Ordinal);
        await OutputAsync("set kinds --cron @daily --start-at none");
        Assert.True(await GetAsync("kinds") is { Cron: "@daily", Every: null, EveryMonths: null, StartAt: null });
    }

    [Theory]
    [InlineData($"set bad {Monthly}", "requires --start-at")]
    [InlineData($"set bad {Monthly} --start-at now --every 1h", "only one of")]
    [InlineData($"set bad {Monthly} --start-at 2030-03-31T02:30", "skips 2030-03-31T02:30")]
    [InlineData($"set bad {Monthly} --start-at 2030-10-27T02:30", "repeats 2030-10-27T02:30")]
    [InlineData($"set bad {Monthly} --start-at 0001-01-01T00:00", "between the years")]
    [InlineData($"set bad {Monthly} --start-at 30d", "not a valid time")]
    [InlineData($"set bad {Monthly} --start-at now --end-at 2020-01-01T00:00", "endAt")]
    [InlineData($"set bad {Monthly} --start-at now --if-absent --if-match 1", "cannot be used together")]
    [InlineData("set bad --cron @daily --queue q --time-zone Mars/Base --end-at 2090-01-01T00:00", "Mars/Base")]
    [InlineData("set bad --end-at now", "bad is a new schedule")]
    [InlineData("delete bad --if-match=", "is not an ETag")]
    [InlineData("--prefix=", "prefix")]
    [InlineData("--queue other set bad --every 1h --queue q", "would be ignored")]
    [InlineData("--limit 0", "at least 1")]
    public async Task AMistakeIsAUsageErrorAndStoresNothing(string arguments, string expected)
    {
        Run.Result result = await RunAsync(arguments);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
        Assert.Equal(2, result.Code);
        Assert.Null(await _client.GetScheduleAsync("bad"));
    }

    [Fact]
    public async Task EveryWriteTakesTheETag()
    {
        await OutputAsync("set guarded --every 1h --queue guarded --if-absent");
        string stale = (await GetAsync("guarded")).ETag!;
        await OutputAsync($"set guarded --every 2h --if-match {stale}");
        string current = (await GetAsync("guarded")).ETag!;
        await AssertFailsAsync("set guarded --every 3h --queue guarded --if-absent", "version_mismatch");
        await AssertFailsAsync($"set guarded --every 3h --if-match {stale}", "version_mismatch");
        foreach (string verb in (string[])["pause", "resume", "run", "delete"])
        {
            await AssertFailsAsync($"{verb} guarded --if-match {stale}", "version_mismatch");
            await OutputAsync($"{verb} guarded --if-match \"{current}\"");
        }

        Assert.Equal(1, await cluster.CountAsync("guarded", "ready"));
        await AssertFailsAsync("set guarded --every 1h --queue guarded --if-match *", "there is no schedule guarded");
    }

    [Fact]
    public async Task ConcurrentUpdatesOfDifferentOptionsAllTakeEffect()
    {
        await OutputAsync("set merged --every 1h --queue merged");
        string[] options = ["--priority 7", "--type bill", "--max-attempts 3", "--end-at 2090-01-01T00:00", "--missed all"];
        await Task.WhenAll(options.Select(option => OutputAsync($"set merged {option}")));
        Assert.True(
            (await GetAsync("merged")).ToNewSchedule()
                is { Job: { Priority: 7, Type: "bill", MaxAttempts: 3 }, EndAt: not null, Missed: MissedRuns.All }
        );
    }

    [Fact]
    public async Task ARunSaysThatItsJobWasADuplicate()
    {
        await _client.PutScheduleAsync(
            "once",
            new("once")
            {
                Cron = "@yearly",
                Job = new() { Unique = new("key") },
            }
        );
        string id = await OutputAsync("run once");
        Run.Result again = await RunAsync("run once");
        Assert.Equal($"{id} duplicate", again.Ok());
        Assert.Contains("no job was added", again.Error, StringComparison.Ordinal);
        Assert.True((await cluster.JsonAsync("schedules", "run", "once")).GetProperty("duplicate").GetBoolean());
    }

    [Fact]
    public async Task TheListHasEveryPageOfAPrefixOrAQueue()
    {
        string[] names = [.. Enumerable.Range(0, 1002).Select(i => $"page:{i:D4}")];
        await Task.WhenAll(
            names.Select(name => _client.PutScheduleAsync(name, new(name == names[^1] ? "rare" : "common") { Cron = "@yearly" }))
        );
        await OutputAsync("set pager --cron @yearly --queue rare");

        string[] lines = (await RunAsync("--prefix page:")).Lines;
        Assert.Equal(names, lines.Select(line => line.Split(' ')[0]).Where(name => name != "NAME"));
        Assert.Equal(names, await NamesAsync("--prefix page:"));
        Assert.Equal([names[^1], "pager"], await NamesAsync("--queue rare"));
        Assert.Equal([names[^1]], await NamesAsync("--queue rare --prefix page:"));
        Assert.Equal(names[..2], await NamesAsync("--prefix page: --limit 2"));
        Assert.Contains("more schedules match", (await RunAsync("--queue rare --limit 1")).Error, StringComparison.Ordinal);
        Assert.Empty((await RunAsync("--queue rare --limit 2")).Error);
        Assert.Contains("No schedules match", (await RunAsync("--prefix nobody")).Error, StringComparison.Ordinal);
    }

    private static IEnumerable<DateTimeOffset> Times(params string[] texts) =>
        texts.Select(text => Commands.Times.Parse(text)!.Value);

    private async Task<IEnumerable<string>> NamesAsync(string filter) =>
        (await RunAsync($"{filter} --json")).Lines.Select(line => JsonElement.Parse(line).GetProperty("name").GetString()!);

    private async Task AssertFailsAsync(string arguments, string expected)
    {
        Run.Result result = await RunAsync(arguments);
        Assert.Contains(expected, result.Error, StringComparison.Ordinal);
        Assert.Equal(1, result.Code);
    }

    private async Task<ScheduleInfo> GetAsync(string name) => (await _client.GetScheduleAsync(name))!;

    private Task<Run.Result> RunAsync(string arguments) => cluster.CommandAsync(["schedules", .. arguments.Split(' ')]);

    private async Task<string> OutputAsync(string arguments) => (await RunAsync(arguments)).Ok();
}
