using System.Text.Json.Nodes;
using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Faktory.Tests;

public sealed class ClusterTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task AJobCanBeFinishedOnAnyNodeAndAfterARestart()
    {
        await using ThreeNodes nodes = await ThreeNodes.StartAsync();
        using FaktoryClient first = await FaktoryClient.ConnectAsync(nodes.Address(1), "w1");
        for (int i = 0; i < 3; i++)
            await first.PushAsync($$"""{"jid":"move-000{{i}}","jobtype":"t","args":[]}""");
        for (int i = 0; i < 3; i++)
            Assert.Equal($"move-000{i}", (await first.FetchSoonAsync())["jid"]!.GetValue<string>());

        using FaktoryClient otherWorker = await FaktoryClient.ConnectAsync(nodes.Address(2), "w2");
        Assert.Equal("+OK", await otherWorker.RequestAsync("""FAIL {"jid":"move-0000"}"""));
        using FaktoryClient second = await FaktoryClient.ConnectAsync(nodes.Address(2), "w1");
        Assert.Equal("+OK", await second.RequestAsync("""ACK {"jid":"move-0000"}"""));
        Assert.Equal("+OK", await second.RequestAsync("""FAIL {"jid":"move-0001","message":"boom"}"""));
        Assert.Equal(("1", "1"), (await SizeAsync("Busy"), await SizeAsync("Retries")));

        await nodes.StopAsync(1);
        await nodes.StartAsync(1);
        using FaktoryClient again = await FaktoryClient.ConnectAsync(nodes.Address(1), "w1");
        Assert.Equal("+OK", await again.RequestAsync("""ACK {"jid":"move-0002"}"""));
        Assert.Equal("0", await SizeAsync("Busy"));

        async Task<string> SizeAsync(string task) =>
            JsonNode.Parse((await second.RequestAsync("INFO"))!)!["faktory"]!["tasks"]![task]!["size"]!.ToString();
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task NoJobIsLostAndNoCommandIsRejectedDuringFailover()
    {
        await using ThreeNodes nodes = await ThreeNodes.StartAsync();
        int leader = await nodes.FindLeaderAsync();
        int[] others = [.. Enumerable.Range(1, 3).Where(id => id != leader)];
        using FaktoryClient producer = await FaktoryClient.ConnectAsync(nodes.Address(others[0]));
        using FaktoryClient worker = await FaktoryClient.ConnectAsync(nodes.Address(others[1]), "w1");
        const int Jobs = 300;
        Task pushing = Task.Run(async () =>
        {
            for (int i = 0; i < Jobs; i++)
            {
                await producer.PushAsync($$"""{"jid":"steady-{{i:D4}}","jobtype":"t","args":[]}""");
                if (i == Jobs / 3)
                    _ = nodes.StopAsync(leader);
            }
        });
        var done = new List<string>();
        while (done.Count < Jobs)
        {
            string jid = (await worker.FetchSoonAsync())["jid"]!.GetValue<string>();
            Assert.Equal("+OK", await worker.RequestAsync($$"""ACK {"jid":"{{jid}}"}"""));
            done.Add(jid);
        }

        await pushing;
        Assert.Equal(Jobs, done.Distinct(StringComparer.Ordinal).Count());
        Assert.Null(await worker.FetchAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task WithoutALeaderCommandsWaitAndFetchReturnsNothing()
    {
        await using ThreeNodes nodes = await ThreeNodes.StartAsync();
        using FaktoryClient client = await FaktoryClient.ConnectAsync(nodes.Address(1), "w1");
        await client.PushAsync("""{"jid":"hold-0001","jobtype":"t","args":[]}""");
        Assert.NotNull(await client.FetchSoonAsync());
        await nodes.StopAsync(2);
        await nodes.StopAsync(3);
        Assert.Null(await client.FetchAsync());
        Assert.Equal("+OK", await client.RequestAsync("""BEAT {"wid":"w1"}"""));
        using FaktoryClient other = await FaktoryClient.ConnectAsync(nodes.Address(1), "w1");
        Task<string?> pushed = other.RequestAsync("""PUSH {"jid":"hold-0002","jobtype":"t","args":[]}""");
        Task<string?> finished = client.RequestAsync("""ACK {"jid":"hold-0001"}""");
        using FaktoryClient monitor = await FaktoryClient.ConnectAsync(nodes.Address(1));
        Task<string?> information = monitor.RequestAsync("INFO");
        await Task.Delay(4000);
        Assert.False(pushed.IsCompleted || finished.IsCompleted);
        Assert.False(information.IsCompleted, "A node without a leader cannot know that its counts are current.");
        await nodes.StartAsync(2);
        Assert.Equal(("+OK", "+OK"), (await pushed, await finished));
        Assert.StartsWith("{", await information, StringComparison.Ordinal);
        Assert.Equal("hold-0002", (await client.FetchSoonAsync())["jid"]!.GetValue<string>());
    }
}
