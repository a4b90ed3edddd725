using System.Text.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that <c>queues set</c> and <c>schedules set</c> change only the specified settings.</summary>
[Collection(OnSteadyCluster.Name)]
[Trait("Category", "Long")]
public sealed class SettingsTests(SteadyCluster cluster)
{
    [Fact]
    public async Task OnlySpecifiedQueueSettingsChange()
    {
        string all = (
            await cluster.CommandAsync(
                "queues",
                "set",
                "limited",
                "--concurrency",
                "5",
                "--rate",
                "10/s",
                "--burst",
                "2",
                "--max-jobs",
                "1000",
                "--timeout",
                "1m",
                "--max-attempts",
                "3"
            )
        ).Ok();
        Assert.StartsWith("limited: concurrency 5, 10/s, 1000 jobs; defaults {", all, StringComparison.Ordinal);
        string other = (
            await cluster.CommandAsync(
                "queues",
                "set",
                "limited",
                "--concurrency",
                "none",
                "--rate",
                "3/500ms",
                "--timeout",
                "none"
            )
        ).Ok();
        Assert.Equal("""limited: 3/500ms, 1000 jobs; defaults {"maxAttempts":3}""", other);
        JsonElement settings = (await cluster.JsonAsync("queues", "set", "limited", "--timeout", "none")).GetProperty("settings");
        Assert.False(settings.TryGetProperty("concurrency", out _));
        Assert.Equal("""{"burst":2,"perMs":500,"permits":3}""", Sorted(settings.GetProperty("rate")));
        Assert.Equal("""{"maxAttempts":3}""", Sorted(settings.GetProperty("defaults")));
    }

    [Theory]
    [InlineData("limited")]
    [InlineData("limited --concurrency many")]
    [InlineData("limited --concurrency 0")]
    [InlineData("limited --rate 10")]
    [InlineData("limited --rate none --burst 2")]
    public async Task AMissingOrInvalidSettingIsAUsageError(string arguments) =>
        Assert.Equal(2, (await cluster.CommandAsync(["queues", "set", .. arguments.Split(' ')])).Code);

    [Fact]
    public async Task QueuesShowWhatHoldsTheirJobsBack()
    {
        (await cluster.CommandAsync("queues", "set", "full", "--max-jobs", "1")).Ok();
        (await cluster.CommandAsync("enqueue", "full", "1")).Ok();
        Assert.Matches(" 1 job +full$", await LineAsync("full"));
        (await cluster.CommandAsync("queues", "pause", "full")).Ok();
        Assert.Matches(" 1 job +paused, 1 held back$", await LineAsync("full"));

        (await cluster.CommandAsync("queues", "set", "narrow", "--concurrency", "1")).Ok();
        for (int i = 0; i < 3; i++)
            (await cluster.CommandAsync("enqueue", "narrow", "1")).Ok();
        using var scratch = new Scratch();
        string go = scratch.Path("go");
        Task<Run.Result> work = cluster.CommandAsync(
            "work",
            "narrow",
            "--once",
            "--",
            "sh",
            "-c",
            $"until test -e {go}; do sleep 0.05; done"
        );
        await Run.UntilAsync("a job runs", async () => await cluster.CountAsync("narrow", "leased") == 1);
        Assert.Matches(" concurrency 1 +at its limit, 2 held back$", await LineAsync("narrow"));
        await File.WriteAllTextAsync(go, "");
        (await work).Ok();
    }

    [Fact]
    public async Task OnlySpecifiedScheduleSettingsChange()
    {
        Assert.Equal(2, (await cluster.CommandAsync("schedules", "set", "report", "--every", "1h")).Code);
        (
            await cluster.CommandAsync(
                "schedules",
                "set",
                "report",
                """{"n":1.0}""",
                "--cron",
                "0 5 * * *",
                "--time-zone",
                "Europe/Berlin",
                "--day-match",
                "both",
                "--queue",
                "reports",
                "--type",
                "daily",
                "--overlap",
                "skip"
            )
        ).Ok();
        JsonElement before = await cluster.JsonAsync("schedules", "show", "report");
        JsonElement after = await cluster.JsonAsync("schedules", "set", "report", "--priority", "4");
        Assert.Equal("both", after.GetProperty("dayMatch").GetString());
        Assert.Equal("""{"payload":{"n":1.0},"priority":4,"type":"daily"}""", Sorted(after.GetProperty("job")));
        foreach (string same in new[] { "cron", "timeZone", "queue", "missed", "overlap" })
            Assert.Equal(before.GetProperty(same).GetString(), after.GetProperty(same).GetString());

        JsonElement every = await cluster.JsonAsync("schedules", "set", "report", "--every", "1h", "--queue", "others");
        Assert.Equal(3_600_000, every.GetProperty("everyMs").GetInt64());
        Assert.False(every.TryGetProperty("cron", out _));
        Assert.Equal("others", every.GetProperty("queue").GetString());
        Assert.Equal("skip", every.GetProperty("overlap").GetString());
    }

    /// <summary>Returns a queue's row in the output of <c>raftqueue queues</c>.</summary>
    private async Task<string> LineAsync(string queue) =>
        Assert.Single((await cluster.CommandAsync("queues")).Lines, line =>
            line.StartsWith(queue + " ", StringComparison.Ordinal)
        );

    private static string Sorted(JsonElement json) =>
        "{"
        + string.Join(
            ',',
            json.EnumerateObject()
                .OrderBy(member => member.Name, StringComparer.Ordinal)
                .Select(member => $"\"{member.Name}\":{member.Value.GetRawText()}")
        )
        + "}";
}
