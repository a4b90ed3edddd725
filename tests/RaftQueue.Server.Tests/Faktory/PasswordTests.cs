using Microsoft.Extensions.Configuration;
using RaftQueue.Faktory.Tests.Support;
using RaftQueue.Server.Hosting;

namespace RaftQueue.Faktory.Tests;

public sealed class PasswordTests
{
    private const string Token = "a-token-that-is-long-enough";

    [Fact]
    public async Task TheAdminTokenIsThePassword()
    {
        var node = new FaktoryNode(new() { ["RaftQueue:AdminToken"] = Token });
        await node.InitializeAsync();
        try
        {
            using FaktoryClient client = await FaktoryClient.ConnectAsync(node.Address, "w1", Token);
            await client.PushAsync("""{"jid":"pass-0001","jobtype":"t","args":[]}""");
            foreach (
                string hello in new[]
                {
                    """{"v":2}""",
                    """{"v":2,"pwdhash":""}""",
                    """{"v":2,"pwdhash":7}""",
                    $$"""{"v":2,"pwdhash":"{{client.Hash("another-token-as-long")}}"}""",
                    $$"""{"v":2,"pwdhash":"{{client.Hash(Token)}}00"}""",
                }
            )
            {
                using FaktoryClient other = await FaktoryClient.DialAsync(node.Address);
                Assert.Equal("-ERR Invalid password", await other.RequestAsync($"HELLO {hello}"));
                Assert.Null(await other.ReadAsync());
            }
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("0.0.0.0:7419", "which others can reach without a token")]
    [InlineData("*:7419", "which others can reach without a token")]
    [InlineData("7419", "it must be ADDRESS:PORT")]
    [InlineData("example.org:7419", "it must be ADDRESS:PORT")]
    [InlineData("127.0.0.1", "it must be ADDRESS:PORT")]
    [InlineData("tcp://127.0.0.1:7419", "it must be ADDRESS:PORT")]
    public void AnInvalidAddressIsRejected(string address, string reason)
    {
        SettingsException exception = Assert.Throws<SettingsException>(() => Read(address));
        Assert.StartsWith($"RaftQueue:Faktory is \"{address}\"", exception.Message, StringComparison.Ordinal);
        Assert.Contains(reason, exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localhost:7419", true)]
    [InlineData("[::1]:7419", true)]
    [InlineData("*:7419", false, "RaftQueue:AllowAnonymous", "true")]
    [InlineData("10.0.0.1:7419", false, "RaftQueue:AdminToken", Token)]
    public void FaktoryMayListenWhereverHttpMay(string address, bool isLoopback, string? setting = null, string? value = null)
    {
        HttpAddress read = Read(address, setting, value).Faktory!;
        Assert.Equal((address, 7419, isLoopback, false), (read.Text, read.Port, read.IsLoopback, read.IsHttps));
    }

    private static ServerOptions Read(string address, string? setting = null, string? value = null) =>
        SettingsReader.Read(
            new ConfigurationBuilder()
                .AddInMemoryCollection(
                    new Dictionary<string, string?>
                    {
                        ["RaftQueue:ClusterId"] = "test",
                        ["RaftQueue:NodeId"] = "1",
                        ["RaftQueue:DataDirectory"] = "data",
                        ["RaftQueue:Http"] = "http://127.0.0.1:0",
                        ["RaftQueue:Peer"] = "127.0.0.1:9090",
                        ["RaftQueue:Members:0:Id"] = "1",
                        ["RaftQueue:Members:0:Peer"] = "127.0.0.1:9090",
                        ["RaftQueue:Members:0:Http"] = "http://127.0.0.1:80",
                        ["RaftQueue:Faktory"] = address,
                        [setting ?? "RaftQueue:NodeId"] = value ?? "1",
                    }
                )
                .Build()
        );
}
