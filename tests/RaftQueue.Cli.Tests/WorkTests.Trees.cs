using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Tests the commands with which an operator tries to restart a cancelled tree.</summary>
public sealed partial class WorkTests
{
    [Fact]
    public async Task RetryingTheRootOfACancelledTreeNamesTheChildThatBlocksIt()
    {
        string root = await EnqueueAsync("tree");
        using var http = new HttpClient { BaseAddress = cluster.Http(1) };
        JsonNode leased = await PostAsync("v1/leases", """{"queues":["tree"]}""");
        string wait = """ "then":[{"queue":"tree","ref":"child"}],"dependsOn":["#child"] """;
        await PostAsync(
            "v1/leases/release",
            $$"""{"releases":[{"token":"{{leased["jobs"]![0]!["lease"]!["token"]}}",{{wait}}}]}"""
        );
        JsonElement child = (await cluster.JsonAsync("jobs", "--parent", root)).GetProperty("id");
        (await cluster.CommandAsync("jobs", "cancel", "--tree", root)).Ok();

        Assert.Matches("cannot be undone", (await cluster.CommandAsync("jobs", "retry", "--tree", root)).Error);
        Assert.Matches($"stays blocked until you retry {child}", (await cluster.CommandAsync("job", "retry", root)).Error);

        (await cluster.CommandAsync("job", "cancel", root)).Ok();
        (await cluster.CommandAsync("job", "change", root, "--clear-resume-state")).Ok();
        Run.Result restarted = await cluster.CommandAsync("job", "retry", root);
        Assert.Equal(($"{root} ready", ""), (restarted.Ok().Trim(), restarted.Error));

        async Task<JsonNode> PostAsync(string path, string body)
        {
            using HttpResponseMessage response = await http.PostAsJsonAsync(path, JsonNode.Parse(body));
            return JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
        }
    }
}
