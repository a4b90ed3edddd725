using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Compares the statistics of three real nodes with two shards against the workload's own counts.</summary>
[Trait("Category", "Long")]
public sealed class QueueStatsTests : IAsyncLifetime
{
    private readonly LocalCluster _cluster = new() { Settings = new Dictionary<string, string> { ["RaftQueue__Shards"] = "2" } };
    private readonly SortedDictionary<string, (int Succeeded, int Failed, int Dead)> _counts = new(StringComparer.Ordinal);
    private int _requests;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task EveryNodeHasTheWorkloadsCountsAfterLeaderChangesAndARollingRestart()
    {
        await WorkAsync(through: 1);
        // A backup causes a checkpoint, so that a restart cannot rebuild the statistics from the log.
        (await _cluster.CommandAsync("backup", Path.Combine(_cluster.Data, "backup"))).Ok();
        for (int node = 1; node <= 3; node++)
        {
            int process = _cluster.ProcessOf(node);
            Run.Signal(process, Run.SigTerm);
            await WorkAsync(through: (node % 3) + 1);
            await Run.UntilAsync("the node is back", async () =>
                _cluster.ProcessOf(node) != process && (await Run.ToEndAsync("health", $"{_cluster.Http(node)}")).Code == 0
            );
        }

        for (int node = 1; node <= 3; node++)
        {
            JsonElement report = await _cluster.JsonAsync("queues", "stats", "--server", $"{_cluster.Http(node)}");
            Assert.Empty(report.GetProperty("gaps").EnumerateArray());
            IEnumerable<string> rows =
                from row in report.GetProperty("types").EnumerateArray()
                let total = row.GetProperty("total")
                let counts = (total.GetProperty("succeeded"), total.GetProperty("failed"), total.GetProperty("dead"))
                select $"[{row.GetProperty("type")}, {counts}]";
            Assert.Equal(_counts.Select(each => $"{each}"), rows.Order(StringComparer.Ordinal));
        }

        string[] table = (await _cluster.CommandAsync("queues", "stats", "q1", "--sort", "failure-rate", "--limit", "1")).Lines;
        Assert.Matches(@"^t10 +q1 +0 +8 \(100%\) +4 .*█", table[1]);
        Assert.Matches(@"^\(other types\) +16 +4 \(20%\) +0 ", table[2]);
        Assert.Matches(@"ago +\d+m?s", (await _cluster.CommandAsync("jobs", "--state", "dead")).Lines[1]);
    }

    /// <summary>Runs one job of each of 20 types. In each queue, the first type always fails and the second fails once.</summary>
    private async Task WorkAsync(int through)
    {
        using var http = new HttpClient { BaseAddress = _cluster.Http(through) };
        for (int queue = 0; queue < 4; queue++)
        {
            var jobs = Enumerable.Range(0, 5).Select(type => new { type = $"t{queue}{type}", maxAttempts = 2 });
            await PostAsync(http, $"queues/q{queue}/jobs", new { jobs });
            var lease = new { queues = new[] { $"q{queue}" }, leaseMs = 600_000 };
            while ((await PostAsync(http, "leases", lease))["jobs"] is JsonArray and [{ } job])
            {
                (string type, bool isLast, JsonNode? token) = (
                    $"{job["type"]}",
                    (int)job["attempt"]! == 2,
                    job["lease"]!["token"]
                );
                bool fails = type[^1] == '0' || (type[^1] == '1' && !isLast);
                if (fails)
                    await PostAsync(http, "leases/nack", new { nacks = new[] { new { token, delayMs = 0 } } });
                else
                    await PostAsync(http, "leases/ack", new { acks = new[] { new { token } } });
                (int succeeded, int failed, int dead) = _counts.GetValueOrDefault(type);
                _counts[type] = fails ? (succeeded, failed + 1, dead + (isLast ? 1 : 0)) : (succeeded + 1, failed, dead);
            }
        }
    }

    private async Task<JsonNode> PostAsync(HttpClient http, string path, object body)
    {
        http.DefaultRequestHeaders.Clear();
        http.DefaultRequestHeaders.Add("Idempotency-Key", $"request-{++_requests}");
        Reply? response = null;
        await Run.UntilAsync(path, async () =>
            (response = await http.PostAsync($"/v1/{path}", JsonSerializer.Serialize(body))).Status < 500
        );
        Assert.True(response!.Status < 300, response.Text);
        return response.Json;
    }
}
