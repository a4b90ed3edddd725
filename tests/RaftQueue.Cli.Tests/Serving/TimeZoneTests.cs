using System.Globalization;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Schedules on a real node, whose time zone database the tests compile and change.</summary>
[Trait("Category", "Long")]
public sealed class TimeZoneTests : IAsyncLifetime, IDisposable
{
    private readonly ServedNode _node = new(1);
    private readonly Scratch _zones = new();

    public async Task InitializeAsync()
    {
        await CompileAsync("cat /usr/share/zoneinfo/tzdata.zi");
        File.Copy(_zones.Path("Europe/Berlin"), _zones.Path("localtime"));
        _node.Variables["TZDIR"] = _zones.Directory;
        await ServedNode.StartClusterAsync(_node);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose()
    {
        _node.Dispose();
        _zones.Dispose();
    }

    /// <summary>Dublin skips 01:30 on the last Sunday of March.</summary>
    [Fact]
    public async Task ATimeInDublinsGapStopsNoSchedule()
    {
        _node.Variables.Clear();
        await ServedNode.StartClusterAsync(_node);
        Assert.All(await SetAsync("dublin", "30 1 * 3 0L", "Europe/Dublin"), run => Assert.Equal(1, run.TimeOfDay.TotalHours));
        await SetAsync("other", "* * * * * *", "UTC");
        await UntilFiredAsync("other");
    }

    /// <summary>Jerusalem's clocks go forward at 26:00 on a Thursday, and Nuuk's at -1:00 on a Sunday.</summary>
    [Theory]
    [InlineData("Asia/Jerusalem", "0 12 * 3 4#4", 10)]
    [InlineData("America/Nuuk", "0 12 * 3 0L", 13)]
    public async Task ACompactZoneFileGivesTheRightTimes(string zone, string cron, int utcHour) =>
        Assert.All(await SetAsync("noon", cron, zone), run => Assert.Equal(utcHour, run.Hour));

    [Fact]
    public async Task AZoneNameInAnotherCaseKeepsFiringAfterARestart()
    {
        await SetAsync("right", "0 5 * * *", "America/New_York");
        await SetAsync("typed", "* * * * * *", "America/New_york");
        await ServedNode.StartClusterAsync(_node);
        await SetAsync("new", "* * * * * *", "AMERICA/new_york");
        await UntilFiredAsync("new");
        Assert.Equal("America/New_York", (string?)(await ShowAsync("typed"))["timeZone"]);
    }

    [Theory]
    [InlineData("localtime")]
    [InlineData("right/Europe/Berlin")]
    public async Task AZoneThatCanDifferBetweenNodesIsRejected(string zone)
    {
        Run.Result result = await TrySetAsync("local", "0 5 * * *", zone);
        Assert.NotEqual(0, result.Code);
        Assert.Contains($"{zone} can differ between nodes", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task UpdatedZoneDataAppliesToTheNextScheduleWithoutARestart()
    {
        Assert.Equal(3, (await SetAsync("before", "0 12 * * *", "Asia/Tokyo"))[0].Hour);
        await CompileAsync("echo 'Zone Asia/Tokyo 10:00 - JST'");
        Assert.Equal(2, (await SetAsync("after", "0 12 * * *", "Asia/Tokyo"))[0].Hour);
    }

    [Fact]
    public async Task AScheduleWhoseZoneIsMissingShowsThatAndRecovers()
    {
        await SetAsync("tokyo", "* * * * * *", "Asia/Tokyo");
        await UntilFiredAsync("tokyo");
        File.Move(_zones.Path("Asia/Tokyo"), _zones.Path("moved"));
        await _node.RestartAsync();
        await _node.UntilAsync("/v1/schedules/tokyo", text => text.Contains("cannot_advance", StringComparison.Ordinal));
        Assert.Contains("Unknown time zone Asia/Tokyo", (await _node.CommandAsync("schedules", "show", "tokyo")).Ok());

        await SetAsync("seoul", "* * * * * *", "Asia/Seoul");
        Assert.Contains("cannot_advance", (await _node.CommandAsync("schedules")).Ok(), StringComparison.Ordinal);
        await UntilFiredAsync("seoul");

        File.Move(_zones.Path("moved"), _zones.Path("Asia/Tokyo"));
        await _node.UntilAsync("/v1/schedules/tokyo", text =>
            JsonNode.Parse(text)!["lastError"] is null && RunsOf(JsonNode.Parse(text)!)[0] > DateTimeOffset.UtcNow.AddSeconds(-1)
        );
    }

    private async Task CompileAsync(string source) =>
        (
            await Run.ShellAsync(new Dictionary<string, string>(), $"{source} | /usr/sbin/zic -b slim -d '{_zones.Directory}' -")
        ).Ok();

    private Task<Run.Result> TrySetAsync(string name, string cron, string zone) =>
        _node.CommandAsync("schedules", "set", name, "--queue", "reports", "--cron", cron, "--time-zone", zone);

    private async Task<DateTimeOffset[]> SetAsync(string name, string cron, string zone)
    {
        (await TrySetAsync(name, cron, zone)).Ok();
        DateTimeOffset[] runs = RunsOf(await ShowAsync(name));
        Assert.Equal(5, runs.Length);
        return runs;
    }

    private async Task<JsonNode> ShowAsync(string name) =>
        JsonNode.Parse((await _node.CommandAsync("schedules", "show", name, "--json")).Ok())!;

    private Task UntilFiredAsync(string name) =>
        _node.UntilAsync($"/v1/schedules/{name}", text => text.Contains("lastJob", StringComparison.Ordinal));

    private static DateTimeOffset[] RunsOf(JsonNode schedule) =>
        [.. schedule["nextRuns"]!.AsArray().Select(run => DateTimeOffset.Parse((string)run!, CultureInfo.InvariantCulture))];
}
