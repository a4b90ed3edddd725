using System.Formats.Tar;
using System.IO.Compression;
using System.Text.Json;
using RaftQueue.Client;
using RaftQueue.Import;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the commands on a cluster that has been updated from release 1.2.0, and its upgrade.</summary>
[Trait("Category", "Long")]
public sealed class Version4Tests : IAsyncLifetime, IDisposable
{
    private readonly ServedNode _node = new(1);

    public async Task InitializeAsync()
    {
        Directory.CreateDirectory(_node.Data);
        string fixture = Path.Combine(AppContext.BaseDirectory, "Earlier", "1.2.0.tar.br");
        await using (var content = new BrotliStream(File.OpenRead(fixture), CompressionMode.Decompress))
            await TarFile.ExtractToDirectoryAsync(content, _node.Data, overwriteFiles: false);
        _node.Settings["ClusterId"] = "earlier";
        await ServedNode.StartClusterAsync(_node);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    public void Dispose() => _node.Dispose();

    [Fact]
    public async Task TheUpgradeNamesItsChangesAndDoesNotAsk()
    {
        string[] remedies = ["DefaultKeepDeadMs", "CreateQueue", "\"resumeState\": null", "dead letter", "uniqueBy", "Hangfire"];
        Run.Result preview = await _node.CommandAsync("cluster", "upgrade", "--dry-run");
        Assert.All(remedies, remedy => Assert.Contains(remedy, preview.Ok(), StringComparison.Ordinal));
        Assert.Equal("the cluster version remains 4", preview.Lines[^1]);
        JsonElement json = JsonElement.Parse((await _node.CommandAsync("cluster", "upgrade", "--dry-run", "--json")).Ok());
        Assert.Equal(preview.Lines[1..^1], json.GetProperty("changes").EnumerateArray().Select(change => $"- {change}"));

        Run.Result upgrade = await _node.CommandAsync("cluster", "upgrade");
        Assert.Equal([.. preview.Lines[..^1], "the cluster version is now 5"], upgrade.Lines);
        Assert.Equal("""{"clusterVersion":5}""", (await _node.CommandAsync("cluster", "upgrade", "--json")).Ok());
    }

    [Fact]
    public async Task SchedulesAreUpdatedAndFilteredButHaveNoEndOrCondition()
    {
        (await _node.CommandAsync("schedules", "set", "plan", "--cron", "@daily", "--queue", "plans")).Ok();
        (await _node.CommandAsync("schedules", "set", "plan", "--every", "1h")).Ok();
        Assert.Matches("\nplan +every 1h .*$", (await _node.CommandAsync("schedules", "--queue", "plans")).Ok());
        string[] newer =
        [
            "set plan --end-at now",
            "set plan --if-match *",
            "set other --every 1h --queue plans --if-absent",
            "delete plan --if-match 1",
            "backfill plan --from 2025-01-01T00:00 --to now",
        ];
        foreach (string arguments in newer)
            Assert.Contains("upgrade_required", (await _node.CommandAsync(["schedules", .. arguments.Split(' ')])).Error);

        using var client = new RaftQueueClient(new Uri(_node.Http));
        NewSchedule read = (await client.GetScheduleAsync("plan"))!.ToNewSchedule();
        RaftQueueException error = await Assert.ThrowsAsync<RaftQueueException>(() => client.PutScheduleAsync("plan", read));
        Assert.Equal("upgrade_required", error.Code);
    }

    [Fact]
    public async Task StepsSurviveAReformattedOrUnconfirmedPayload()
    {
        var http = new Uri(_node.Http);
        string id = await http.EnqueueAsync("sagas", """{"payload":{"to": "é"}}""");
        await http.RunNextAsync("sagas", "release", JobChangeTests.WithSteps);
        Assert.Equal($"{id} ready", (await _node.CommandAsync("job", "change", id, """{"to":"\u00e9"}""")).Ok());
        (await _node.CommandAsync("job", "change", id, """{ "to":"é" }""", "--priority", "3")).Ok();
        Assert.Equal(1, (await _node.CommandAsync("job", "change", id, """{"to":"e"}""")).Code);
        Assert.Matches("(?s)priority: +3.*step: +charge", (await _node.CommandAsync("job", id)).Ok());
    }

    [Fact]
    public async Task ImportedJobsGetTheirOwnRetentionOnlyWhileTheClusterRemovesFailedJobs()
    {
        using var client = new RaftQueueClient(new Uri(_node.Http));
        Assert.Equal(TimeSpan.FromDays(180), await DeadJobRetention.ForAsync(client));
        await client.Administration.UpgradeClusterAsync();
        Assert.Null(await DeadJobRetention.ForAsync(client));
    }
}
