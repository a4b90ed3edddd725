using System.Net;
using System.Net.Http.Json;

namespace RaftQueue.Cli.Tests;

/// <summary>Real nodes that have founded a second cluster with the same name.</summary>
[Trait("Category", "Long")]
public sealed class StrayNodeTests : IDisposable
{
    private const string OtherCluster = "belongs to another cluster with the same name";

    private readonly ServedNode[] _nodes = [new(1), new(2), new(3), new(4)];
    private readonly HttpClient _http = new();

    public void Dispose()
    {
        Array.ForEach(_nodes, node => node.Dispose());
        _http.Dispose();
    }

    [Fact]
    public async Task AWipedNodeWithAWrongMemberListStopsConfirmingJobsAndLosesNone()
    {
        await ServedNode.StartClusterAsync(_nodes[..3]);
        (ServedNode stray, string peer) = (_nodes[2], _nodes[2].Peer);
        await stray.StopAsync();
        Directory.Delete(stray.Data, recursive: true);
        // At another address, nothing reveals the mistake.
        stray.Settings["Peer"] = ServedNode.FreeAddress();
        await RestartAsync(stray, members: [stray]);
        await stray.UntilReadyAsync();
        (await stray.CommandAsync("enqueue", "mail", "1")).Ok();
        string later = (await stray.CommandAsync("enqueue", "mail", "2", "--delay", "30d")).Ok();

        stray.Settings["Peer"] = peer;
        await RestartAsync(stray, members: [stray]);
        await ExpectStrayAsync(stray, others: 2);
        await RestartAsync(stray, members: _nodes[..3]);
        await ExpectStrayAsync(stray, others: 2);
        foreach (ServedNode node in _nodes[..2])
        {
            await node.UntilAsync("/metrics", text => text.Contains("other_cluster_nodes{} 1", StringComparison.Ordinal));
            Assert.Matches("3 +voter .*other_cluster", (await node.CommandAsync("cluster")).Ok());
            Assert.Contains($"Node 3 {OtherCluster}", node.Log, StringComparison.Ordinal);
            await node.UntilReadyAsync();
            (await node.CommandAsync("enqueue", "mail", "3")).Ok();
        }

        (await Run.ToEndAsync("work", "mail", "--once", "--server", stray.Http, "--", "cat")).Ok();
        string backup = $"{stray.Data}.rq";
        (await stray.CommandAsync("backup", backup)).Ok();
        await stray.StopAsync();
        Directory.Move(stray.Data, $"{stray.Data}.stray");
        await stray.RestartAsync();
        await stray.UntilReadyAsync();
        foreach (ServedNode node in _nodes[..3])
            await node.UntilAsync("/metrics", text => text.Contains("other_cluster_nodes{} 0", StringComparison.Ordinal));

        ServedNode rescue = _nodes[3];
        rescue.Settings["ClusterId"] = "rescue";
        rescue.SetMembers(rescue);
        (await Run.ToEndAsync(rescue.Environment, input: null, "restore", backup)).Ok();
        await ServedNode.StartClusterAsync(rescue);
        Assert.Contains("scheduled", (await rescue.CommandAsync("job", later)).Ok(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ANodeThatHasFoundedAClusterCannotBeAdded()
    {
        await ServedNode.StartClusterAsync(_nodes[..3]);
        ServedNode added = _nodes[3];
        await ServedNode.StartClusterAsync(added);
        Run.Result result = await _nodes[0].CommandAsync("cluster", "add", "4", "--peer", added.Peer, "--http", added.Http);
        Assert.Contains("another cluster", result.Output + result.Error, StringComparison.Ordinal);
        await ExpectStrayAsync(added, others: 3);
        (await _nodes[0].CommandAsync("enqueue", "mail", "1")).Ok();
    }

    private static Task RestartAsync(ServedNode node, ServedNode[] members)
    {
        foreach (string name in node.Settings.Keys.Where(name => name.StartsWith("Members", StringComparison.Ordinal)).ToList())
            node.Settings.Remove(name);
        node.SetMembers(members);
        return node.RestartAsync();
    }

    private async Task ExpectStrayAsync(ServedNode node, int others)
    {
        await node.UntilAsync("/metrics", text => text.Contains($"other_cluster_nodes{{}} {others}", StringComparison.Ordinal));
        await node.UntilAsync("/v1/cluster", text => text.Contains("is the stray one", StringComparison.Ordinal));
        using HttpResponseMessage ready = await _http.GetAsync(new Uri($"{node.Http}/healthz/ready"));
        Assert.Contains("reports stray", await ready.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        using HttpResponseMessage enqueue = await _http.PostAsJsonAsync($"{node.Http}/v1/queues/mail/jobs", new { payload = 0 });
        Assert.Equal(HttpStatusCode.ServiceUnavailable, enqueue.StatusCode);
        Assert.Contains("another cluster", await enqueue.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }
}
