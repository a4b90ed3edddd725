using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Faktory.Tests;

public sealed class ManyConnectionsTests
{
    [Fact]
    [Trait("Category", "Long")]
    public async Task AtTheConnectionLimitAckIsAcceptedButFetchIsRejected()
    {
        var node = new FaktoryNode(
            new() { ["RaftQueue:HttpLimits:MaxConnections"] = "2", ["RaftQueue:HttpLimits:BodyGraceMs"] = "600000" }
        );
        await node.InitializeAsync();
        try
        {
            using FaktoryClient one = await node.ConnectAsync("w1");
            await one.PushAsync("""{"jid":"busy-0001","queue":"busy","jobtype":"t","args":[]}""");
            Assert.NotNull(await one.FetchAsync("busy"));
            // Wait until the connections have been idle for over a second, after which the node may close them to admit new ones.
            await Task.Delay(1100);

            // A FETCH waits for two seconds, so these keep one connection busy for a minute.
            string fetches = string.Concat(Enumerable.Repeat("FETCH none\r\n", 30));
            await one.WriteAsync(fetches);
            Assert.Equal("$-1", await one.ReadAsync());
            using RawConnection upload = await RawConnection.BeginUploadAsync(node.Host.Address);
            Assert.Equal("$-1", await one.ReadAsync());
            using FaktoryClient three = await node.ConnectAsync("w1");
            Assert.Contains("connection limit reached", await three.RequestAsync("FETCH busy"), StringComparison.Ordinal);
            Assert.Equal("+OK", await three.RequestAsync("""ACK {"jid":"busy-0001"}"""));
            Assert.Equal("$-1", await one.ReadAsync());
        }
        finally
        {
            await node.DisposeAsync();
        }
    }
}
