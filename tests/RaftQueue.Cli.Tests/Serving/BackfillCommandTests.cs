using System.Text.Json;
using RaftQueue.Client;

namespace RaftQueue.Cli.Tests;

/// <summary>The list, the question and the output of <c>raftqueue schedules backfill</c>.</summary>
[Trait("Category", "Long")]
public sealed class BackfillCommandTests(LocalCluster cluster) : IClassFixture<LocalCluster>, IDisposable
{
    /// <summary>In Tokyo, this has the midnights of 1 and 2 March. Read as UTC, it would have those of 2 and 3 March.</summary>
    private const string Range = "--from 2025-03-01T00:00 --to 2025-03-03T00:00";

    private static readonly string[] Midnights = ["2025-02-28T15:00:00", "2025-03-01T15:00:00"];

    private readonly RaftQueueClient _client = new(cluster.Http(1));

    public void Dispose() => _client.Dispose();

    [Theory]
    [InlineData("confirmed", "", "y", true, 0, 2)]
    [InlineData("declined", "", "", true, 1, 0)]
    [InlineData("yes", "--yes", "n", false, 0, 2)]
    [InlineData("dry", "--dry-run --yes", "y", false, 0, 0)]
    [InlineData("piped", "</dev/null", "n", false, 0, 2)]
    public async Task TheTimesAreListedAndOnlyATerminalAsks(
        string name,
        string options,
        string answer,
        bool asks,
        int code,
        int jobs
    )
    {
        await CreateAsync(name);
        Run.Result result = await PseudoTerminal.RunAsync(cluster, $"schedules backfill {name} {Range} {options}", answer);
        Assert.Matches($"(?s){Midnights[0]}.*{Midnights[1]}.*already run are repeated", result.Output);
        Assert.Equal((code, asks), (result.Code, result.Output.Contains($"Enqueue 2 jobs of {name}?", StringComparison.Ordinal)));
        Assert.Equal(jobs, await cluster.CountAsync(name, "ready"));
    }

    [Fact]
    public async Task AChangeDuringTheQuestionEnqueuesNothing()
    {
        await CreateAsync("changed");
        Run.Result result = await PseudoTerminal.RunAsync(cluster, $"schedules backfill changed {Range}", async () =>
        {
            await CreateAsync("changed", "0 */2 1-3 3 *");
            return "y";
        });
        Assert.Contains("version_mismatch", result.Output, StringComparison.Ordinal);
        Assert.Equal((1, 0), (result.Code, await cluster.CountAsync("changed", "ready")));
    }

    [Fact]
    public async Task AScriptEnqueuesItsDryRunOnce()
    {
        await CreateAsync("script");
        string command = $"schedules backfill script {Range} --idempotency-key march";
        JsonElement preview = await cluster.JsonAsync($"{command} --dry-run".Split(' '));
        Assert.Equal(
            Midnights.Select(time => $$"""{"scheduledFor":"{{time}}.000Z"}"""),
            preview.GetProperty("jobs").EnumerateArray().Select(job => job.GetRawText())
        );
        Assert.Equal(1, (await cluster.CommandAsync($"{command} --if-match other".Split(' '))).Code);

        string[] confirmed = $"{command} --if-match {preview.GetProperty("etag")}".Split(' ');
        JsonElement first = await cluster.JsonAsync(confirmed);
        Assert.Equal(first.GetRawText(), (await cluster.JsonAsync(confirmed)).GetRawText());
        Assert.Equal(
            "script",
            (await _client.GetJobAsync(first.GetProperty("jobs")[1].GetProperty("id").GetString()!))!.Schedule
        );
        Assert.Equal(2, await cluster.CountAsync("script", "ready"));
    }

    [Theory]
    [InlineData("idle --from 2025-03-01T01:00 --to 2025-03-01T02:00", 0, "no occurrence in this range")]
    [InlineData($"missing {Range}", 1, "there is no schedule missing")]
    [InlineData("idle --from now --to 2090-01-01T00:00", 2, "future")]
    [InlineData("idle --from none --to now", 2, "not a valid time")]
    [InlineData("idle --to now", 2, "--from")]
    [InlineData("idle --from 2026-01-01T00:00Z --to now --idempotency-key k", 2, "fixed time")]
    [InlineData($"idle {Range} --yes --idempotency-key=", 2, "Idempotency-Key")]
    [InlineData($"idle {Range} --yes --idempotency-key é", 2, "ASCII")]
    public async Task NothingIsAskedIfThereIsNothingToEnqueue(string arguments, int code, string expected)
    {
        await CreateAsync("idle");
        Run.Result result = await PseudoTerminal.RunAsync(cluster, $"schedules backfill {arguments}", "y");
        Assert.Contains(expected, result.Output, StringComparison.Ordinal);
        Assert.Equal((code, false), (result.Code, result.Output.Contains("[y/N]", StringComparison.Ordinal)));
    }

    /// <summary>The schedule has ended, so only a backfill creates jobs.</summary>
    private async Task CreateAsync(string name, string cron = "@daily") =>
        await _client.PutScheduleAsync(
            name,
            new(name)
            {
                Cron = cron,
                TimeZone = "Asia/Tokyo",
                EndAt = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero),
            }
        );
}
