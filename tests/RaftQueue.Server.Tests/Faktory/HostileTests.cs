using RaftQueue.Faktory.Tests.Support;

namespace RaftQueue.Faktory.Tests;

/// <summary>Verifies that other clients are still served regardless of what one client sends.</summary>
public sealed class HostileTests(FaktoryNode node) : IClassFixture<FaktoryNode>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Verifies after each test that the node still serves clients.</summary>
    public async Task DisposeAsync()
    {
        using FaktoryClient client = await node.ConnectAsync("after");
        await client.PushAsync($$"""{"jid":"{{Guid.NewGuid():N}}","queue":"after","jobtype":"t","args":[]}""");
        Assert.NotNull(await client.FetchAsync("after"));
    }

    [Theory]
    [InlineData("PUSH {\"jid\":\"early-001\",\"jobtype\":\"t\",\"args\":[]}\r\n")]
    [InlineData("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nHELLO {\"v\":2}\r\nFLUSH\r\n")]
    [InlineData("HELLO\r\n")]
    [InlineData("HELLO []\r\n")]
    [InlineData("HELLO {\"v\":2\r\n")]
    [InlineData("\r\n")]
    public async Task AClientThatDoesNotStartWithHelloIsDisconnected(string text)
    {
        using FaktoryClient client = await FaktoryClient.DialAsync(node.Address);
        await client.WriteAsync(text);
        Assert.StartsWith("-ERR ", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Null(await client.ReadAsync());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task ASilentClientOrAnOversizedHelloIsDisconnected()
    {
        using FaktoryClient silent = await FaktoryClient.DialAsync(node.Address);
        using FaktoryClient loud = await FaktoryClient.DialAsync(node.Address);
        await loud.WriteAsync("HELLO " + new string('x', 20_000));
        Assert.StartsWith("-ERR ", await loud.ReadAsync() ?? "-ERR ", StringComparison.Ordinal);
        Assert.Null(await loud.ReadAsync());
        Assert.Equal("-ERR timed out waiting for HELLO", await silent.ReadAsync());
        Assert.Null(await silent.ReadAsync());
    }

    [Theory]
    [InlineData("PUSH")]
    [InlineData("PUSH {")]
    [InlineData("PUSH []")]
    [InlineData("PUSH null")]
    [InlineData("""PUSH {"jid":"short","jobtype":"t","args":[]}""")]
    [InlineData("""PUSH {"jid":7,"jobtype":"t","args":[]}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"","args":[]}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":{}}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":["\ud800"]}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":[],"queue":"a b"}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":[],"at":"tomorrow"}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":[],"at":"2026-12-24T00:00:00"}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":[],"retry":"many"}""")]
    [InlineData("""PUSH {"jid":"broken-01","jobtype":"t","args":[],"reserve_for":90000}""")]
    [InlineData("PUSHB {}")]
    [InlineData("FETCH a/b")]
    [InlineData("ACK")]
    [InlineData("ACK {}")]
    [InlineData("ACK []")]
    [InlineData("FAIL {\"jid\":null}")]
    [InlineData("MUTATE 1")]
    [InlineData("MUTATE {\"cmd\":\"clear\",\"target\":\"all\"}")]
    public async Task AMalformedCommandIsRejected(string line)
    {
        using FaktoryClient client = await node.ConnectAsync("w1");
        Assert.StartsWith("-ERR ", await client.RequestAsync(line), StringComparison.Ordinal);
        Assert.Equal("+OK", await client.RequestAsync("""BEAT {"wid":"w1"}"""));
    }

    [Fact]
    public async Task LinesAreBounded()
    {
        using FaktoryClient client = await node.ConnectAsync();
        string Job(int bytes) =>
            $$"""{"jid":"{{bytes:D12}}","queue":"long","jobtype":"t","args":["{{new string('x', bytes)}}"]}""";
        await client.PushAsync(Job(1_000_000));
        Assert.Contains("the limit is 1048576", await client.RequestAsync($"PUSH {Job(1_050_000)}"), StringComparison.Ordinal);
        foreach (
            string line in new[]
            {
                $"PUSH {Job(1_500_000)}",
                $"PUSHB [{Job(9_000_000)}]",
                $"PUSHB [{string.Join(',', Enumerable.Repeat("{}", 500_000))}]",
                $"ACK {Job(200_000)}",
                $"NONSENSE {Job(200_000)}",
                new string('x', 100_000),
            }
        )
            Assert.StartsWith("-ERR ", await client.RequestAsync(line), StringComparison.Ordinal);
        Assert.Contains(
            "excluding its args",
            await client.RequestAsync(
                $$"""PUSH {"jid":"custom-01","jobtype":"t","args":[],"custom":"{{new string('x', 61_000)}}"}"""
            ),
            StringComparison.Ordinal
        );
        string deep = new string('[', 64) + new string(']', 64);
        await client.PushAsync($$"""{"jid":"deep-0064","queue":"deep","jobtype":"t","args":{{deep}}}""");
        Assert.StartsWith(
            "-ERR ",
            await client.RequestAsync(
                $$"""PUSH {"jid":"deep-1000","queue":"deep","jobtype":"t","args":{{new string('[', 1000)}}{{new string(']', 1000)}}}"""
            ),
            StringComparison.Ordinal
        );
        using FaktoryClient worker = await node.ConnectAsync("w1");
        Assert.Equal(1_000_000, (await worker.FetchAsync("long"))!["args"]![0]!.GetValue<string>().Length);
        Assert.Contains(deep, await worker.RequestAsync("FETCH deep"), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnIncompleteLineHasNoEffect()
    {
        using (FaktoryClient client = await node.ConnectAsync())
            await client.WriteAsync("""PUSH {"jid":"half-0001","queue":"half","jobtype":"t","args":[]}""");
        using (FaktoryClient client = await node.ConnectAsync())
            await client.WriteAsync("PUSH " + new string('x', 100_000));
        using FaktoryClient worker = await node.ConnectAsync("w1");
        Assert.Null(await worker.FetchAsync("half"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AnIncompleteLongLineReleasesItsCapacity()
    {
        for (int i = 0; i < 60; i++)
        {
            FaktoryClient client = await node.ConnectAsync();
            await client.WriteAsync("PUSH " + new string('x', 100_000));
            await Task.Delay(20);
            client.Reset();
        }

        using FaktoryClient last = await node.ConnectAsync();
        await last.PushAsync($$"""{"jid":"room-0001","queue":"room","jobtype":"t","args":["{{new string('x', 100_000)}}"]}""");
    }

    [Fact]
    public async Task PipelinedCommandsAreServedAfterTheClientStopsSending()
    {
        using FaktoryClient client = await FaktoryClient.DialAsync(node.Address);
        await client.WriteAsync(
            "HELLO {}\nPUSH {\"jid\":\"piped-001\",\"queue\":\"piped\",\"jobtype\":\"t\",\"args\":[]}\nINFO\n"
        );
        client.EndSending();
        Assert.Equal(("+OK", "+OK"), (await client.ReadAsync(), await client.ReadAsync()));
        Assert.Contains("faktory_version", await client.ReadAsync(), StringComparison.Ordinal);
        Assert.Null(await client.ReadAsync());
    }

    /// <summary>
    /// A worker that disconnects while waiting must not be leased a job, because that job would be unavailable for half an hour,
    /// Faktory's default lease duration.
    /// </summary>
    [Fact]
    public async Task AWorkerThatDisconnectsWhileWaitingLeasesNoJob()
    {
        FaktoryClient leaver = await node.ConnectAsync("w1");
        await leaver.WriteAsync("FETCH left\r\n");
        await Task.Delay(300);
        leaver.Dispose();
        using FaktoryClient client = await node.ConnectAsync("w2");
        await client.PushAsync("""{"jid":"left-0001","queue":"left","jobtype":"t","args":[]}""");
        Assert.Equal("left-0001", (await client.FetchSoonAsync("left"))["jid"]!.GetValue<string>());
    }

    [Fact]
    [Trait("Category", "Long")]
    public async Task AThousandConnectionsAreServed()
    {
        var clients = new List<FaktoryClient>();
        try
        {
            for (int i = 0; i < 1000; i++)
                clients.Add(await node.ConnectAsync($"w{i}"));
            await Task.WhenAll(
                clients.Select(
                    async (client, i) =>
                        await client.PushAsync($$"""{"jid":"crowd-{{i:D4}}","queue":"crowd","jobtype":"t","args":[]}""")
                )
            );
            await Task.WhenAll(
                clients.Select(async client =>
                    Assert.Equal(
                        "+OK",
                        await client.RequestAsync($$"""ACK {"jid":"{{(await client.FetchSoonAsync("crowd"))["jid"]}}"}""")
                    )
                )
            );
        }
        finally
        {
            foreach (FaktoryClient client in clients)
                client.Dispose();
        }
    }
}
