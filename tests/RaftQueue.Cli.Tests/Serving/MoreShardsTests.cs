using System.Diagnostics;
using RaftQueue.Client;
using RaftQueue.Client.Models;

namespace RaftQueue.Cli.Tests;

/// <summary>Checks that the .NET client and the commands accept the responses of a cluster that has gained shards.</summary>
[Trait("Category", "Long")]
public sealed class MoreShardsTests : IDisposable
{
    private static readonly string[] Ids = ["7", "7-0-3.1"];

    private readonly FixedResponseServer _server = new(EventStream());

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task TheStatusMayGainShards()
    {
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [new Uri(_server.Address)] });
        Assert.Single((await client.Administration.GetClusterAsync()).Shards);
        _server.Cluster = """{"clusterId":"c","shards":[{"id":0,"members":[{"id":1}]},{"id":1,"members":[]}]}""";
        Assert.Equal([0, 1], (await client.Administration.GetClusterAsync()).Shards.Select(shard => shard.Id));
        Assert.Matches("shard 1: leader unknown", (await Run.ToEndAsync("cluster", "--server", _server.Address)).Ok());
    }

    [Fact]
    public async Task EventIdsAndIndexesMayGainShards()
    {
        using var timeout = new CancellationTokenSource(Run.DefaultTimeout);
        using var client = new RaftQueueClient(new RaftQueueClientOptions { Servers = [new Uri(_server.Address)] });
        IAsyncEnumerable<JobEvent> events = client.Administration.WatchJobsAsync(new() { After = "6" }, timeout.Token);
        Assert.Equal(Ids, await events.Take(2).Select(each => each.Id).ToArrayAsync(timeout.Token));

        using Process command = Run.Start(environment: null, "events", "--server", _server.Address);
        try
        {
            foreach (string id in Ids)
                Assert.Contains(
                    $" job{id} ",
                    await command.StandardOutput.ReadLineAsync(timeout.Token),
                    StringComparison.Ordinal
                );
        }
        finally
        {
            command.Kill();
        }
    }

    private static string EventStream()
    {
        string body = string.Concat(Ids.Select(id => $"id: {id}\ndata: {Data(id)}\n\n"));
        return "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nRaftQueue-Index: 0:7,2:3\r\n"
            + $"Content-Length: {body.Length}\r\n\r\n{body}";

        static string Data(string id) => $$"""{"job":"job{{id}}","queue":"q","to":"ready","at":"2026-12-31T00:00:00Z"}""";
    }
}
