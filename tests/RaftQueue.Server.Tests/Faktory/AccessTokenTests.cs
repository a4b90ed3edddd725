using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

/// <summary>Tests passwords that are access tokens with one role and one queue pattern.</summary>
public sealed class AccessTokenTests : IAsyncLifetime
{
    private const string AdminToken = "the-admin-token-of-the-tests";
    private const string Outside = "is outside the queues of the token";

    private readonly FaktoryNode _node = new(new() { ["RaftQueue:AdminToken"] = AdminToken, ["RaftQueue:Shards"] = "2" });
    private readonly List<FaktoryClient> _clients = [];

    public async Task InitializeAsync()
    {
        await _node.InitializeAsync();
        _node.Http.DefaultRequestHeaders.Add("Authorization", $"Bearer {AdminToken}");
    }

    public Task DisposeAsync()
    {
        _clients.ForEach(static client => client.Dispose());
        return _node.DisposeAsync();
    }

    /// <summary>Both workers have the same <c>wid</c> and hold a job with the same <c>jid</c>.</summary>
    [Fact]
    public async Task AWorkerFinishesOnlyTheJobsOfItsOwnQueues()
    {
        FaktoryClient producer = await ConnectAsync("enqueue", "*");
        FaktoryClient mine = await ConnectAsync("work", "my-*");
        FaktoryClient theirs = await ConnectAsync("work", "their-*");
        await producer.PushAsync("""{"jid":"same-0001","jobtype":"t","args":[],"queue":"my-q","reserve_for":600}""");
        await producer.PushAsync(Job("same-0001", "their-q"));
        Assert.Contains(Outside, await mine.RequestAsync("FETCH my-q their-q"), StringComparison.Ordinal);
        Assert.Contains(Outside, await mine.RequestAsync("FETCH"), StringComparison.Ordinal);
        await mine.FetchSoonAsync("my-q");
        await theirs.FetchSoonAsync("their-q");

        foreach (string command in new[] { "ACK", "ACK", "FAIL" })
            Assert.Equal("+OK", await mine.RequestAsync($$"""{{command}} {"jid":"same-0001"}"""));
        Assert.Equal(("succeeded", "leased"), (await StateOfAsync("my-q"), await StateOfAsync("their-q")));
        Assert.Equal("+OK", await theirs.RequestAsync("""FAIL {"jid":"same-0001"}"""));
        Assert.Equal("scheduled", await StateOfAsync("their-q"));
    }

    [Fact]
    public async Task APushThatNamesAnotherQueueIsRejectedAsAWhole()
    {
        FaktoryClient producer = await ConnectAsync("enqueue", "my-*");
        foreach (
            string line in new[]
            {
                $"PUSH {Job("push-0001", "their-q")}",
                $"PUSHB [{Job("push-0002", "my-q")},{Job("push-0003", "their-q")}]",
            }
        )
            Assert.Matches($"^-ERR .*{Outside}", await producer.RequestAsync(line));
        Assert.Empty((await _node.Http.GetReplyAsync("/v1/jobs")).Json["jobs"]!.AsArray());
        await producer.PushAsync(Job("push-0004", "my-q"));
    }

    [Fact]
    public async Task CommandsForAllQueuesApplyToTheTokensQueues()
    {
        FaktoryClient producer = await ConnectAsync("enqueue", "*");
        await producer.PushAsync(Job("some-0001", "my-q"));
        await producer.PushAsync(Job("some-0002", "their-q"));

        FaktoryClient reader = await ConnectAsync("read", "my-*");
        JsonNode totals = JsonNode.Parse((await reader.RequestAsync("INFO"))!)!["faktory"]!;
        Assert.Equal(("""{"my-q":1}""", 1), (totals["queues"]!.ToJsonString(), (int)totals["total_enqueued"]!));
        Assert.Equal("my-q", Assert.Single(JsonNode.Parse((await reader.RequestAsync("QUEUE LATENCY *"))!)!.AsObject()).Key);
        Assert.Contains(Outside, await reader.RequestAsync("QUEUE LATENCY their-q"), StringComparison.Ordinal);

        FaktoryClient operate = await ConnectAsync("operate", "my-*");
        Assert.Contains(Outside, await operate.RequestAsync("QUEUE REMOVE my-q their-q"), StringComparison.Ordinal);
        Assert.Contains(
            Outside,
            await operate.RequestAsync("""MUTATE {"cmd":"clear","target":"dead"}"""),
            StringComparison.Ordinal
        );
        Assert.Equal("ready", await StateOfAsync("my-q"));
        Assert.Equal("+OK", await operate.RequestAsync("QUEUE REMOVE *"));
        await Eventually.TrueAsync(async () => await StateOfAsync("my-q") == "cancelled");
        Assert.Equal("ready", await StateOfAsync("their-q"));
    }

    [Fact]
    public async Task AHeartbeatEndsTheConnectionOfARevokedToken()
    {
        FaktoryClient worker = await ConnectAsync("work", "*");
        Assert.Equal(204, (await _node.Http.SendAsync(HttpMethod.Delete, "/v1/tokens/token-0", null, null)).Status);
        Assert.Equal("-ERR The token has expired or was revoked.", await worker.RequestAsync("""BEAT {"wid":"w1"}"""));
        Assert.Null(await worker.ReadAsync());
    }

    private static string Job(string jid, string queue) => $$"""{"jid":"{{jid}}","jobtype":"t","args":[],"queue":"{{queue}}"}""";

    private async Task<string?> StateOfAsync(string queue) =>
        (string?)Assert.Single((await _node.Http.GetReplyAsync($"/v1/jobs?queue={queue}")).Json["jobs"]!.AsArray())!["state"];

    private async Task<FaktoryClient> ConnectAsync(string role, string queues)
    {
        string token = $$"""{"name":"token-{{_clients.Count}}","roles":["{{role}}"],"queues":["{{queues}}"]}""";
        Reply created = await _node.Http.PostAsync("/v1/tokens", token);
        _clients.Add(await FaktoryClient.ConnectAsync(_node.Address, "w1", (string)created.Json["token"]!));
        return _clients[^1];
    }
}
