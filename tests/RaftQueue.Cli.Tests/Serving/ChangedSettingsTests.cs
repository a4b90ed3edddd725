using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json.Nodes;

namespace RaftQueue.Cli.Tests;

/// <summary>Changes the addresses and settings of real nodes, and follows "Move a node" in the operations guide.</summary>
[Trait("Category", "Long")]
public sealed class ChangedSettingsTests : IDisposable
{
    private const string AnyWarning = "has stored|cannot be dialed|differs between";

    private readonly ServedNode[] _nodes = [new(1), new(2), new(3)];

    public void Dispose() => Array.ForEach(_nodes, node => node.Dispose());

    [Fact]
    public async Task EveryNodeNamesAChangedAddressUntilItIsRestored()
    {
        await ServedNode.StartClusterAsync(_nodes);
        (ServedNode moved, string stored) = (_nodes[2], _nodes[2].Peer);
        await RestartAtAsync(moved, ServedNode.FreeAddress());
        await ExpectEverywhereAsync(
            $"Node 3 is configured with the peer address {moved.Peer}, but the cluster has stored {stored}."
        );
        Assert.Matches($"3 +voter +{moved.Http} +{stored} .*address_changed", (await _nodes[0].CommandAsync("cluster")).Ok());

        moved.Settings["Members__2__Peer"] = stored;
        await moved.RestartAsync();
        await ExpectEverywhereAsync("Node 3 is running, but cannot be dialed by node 1, node 2.");

        await RestartAtAsync(moved, stored);
        await UntilHealthyAsync();
    }

    [Fact]
    public async Task NodesMoveOneAtATimeWithoutAWarning()
    {
        await ServedNode.StartClusterAsync(_nodes);
        string job = (await _nodes[0].CommandAsync("enqueue", "mail", "{}")).Ok();
        foreach (ServedNode node in _nodes)
        {
            await node.StopAsync();
            Directory.Move(node.Data, $"{node.Data}.before");
            await RestartAtAsync(node, ServedNode.FreeAddress());
            await UntilHealthyAsync();
        }

        // Nodes 1 and 2 now have outdated lists. The differing setting shows when every node has had time to warn.
        Assert.All(_nodes, node => Assert.DoesNotMatch(AnyWarning, node.Log));
        _nodes[0].Settings["DefaultMaxAttempts"] = "7";
        await _nodes[0].RestartAsync();
        await ExpectEverywhereAsync("DefaultMaxAttempts differs between the nodes: 7 on node 1; 25 on node 2, node 3.");
        Assert.All(_nodes, node => Assert.DoesNotMatch("has stored|cannot be dialed", node.Log));
        Assert.Contains("Members differs from the stored membership", _nodes[0].Log, StringComparison.Ordinal);
        (await _nodes[0].CommandAsync("job", job)).Ok();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AClusterRecoversAfterAllAddressesHaveChanged(bool canRestoreAddresses)
    {
        await ServedNode.StartClusterAsync(_nodes);
        string job = (await _nodes[0].CommandAsync("enqueue", "mail", "{}")).Ok();
        string[] stored = [.. _nodes.Select(node => node.Peer)];
        foreach (ServedNode node in _nodes)
            await RestartAtAsync(node, ServedNode.FreeAddress());
        foreach (ServedNode node in _nodes)
        {
            await node.UntilAsync("/v1/cluster", text =>
                text.Contains($"Node {node.Id} is configured", StringComparison.Ordinal)
                && JsonNode.Parse(text)!["shards"]![0]!["leader"] is null
            );
        }

        await Task.WhenAll(_nodes.Select(node => node.StopAsync()));
        if (canRestoreAddresses)
            Array.ForEach(_nodes, node => node.Settings["Peer"] = stored[node.Id - 1]);
        else
            await RestoreAllFromAsync(_nodes[0]);
        await ServedNode.StartClusterAsync(_nodes);
        await UntilHealthyAsync();
        (await _nodes[2].CommandAsync("job", job)).Ok();
    }

    [Fact]
    public async Task ASingleNodeMovesByAddingAnotherAndRemovingItself()
    {
        (ServedNode old, ServedNode added) = (_nodes[0], _nodes[1]);
        await ServedNode.StartClusterAsync(old);
        string job = (await old.CommandAsync("enqueue", "mail", "{}")).Ok();
        added.SetMembers(old);
        added.Settings["Join"] = "true";
        added.Settings["MaxQueues"] = "7";
        await added.RestartAsync();
        (await old.CommandAsync("cluster", "add", "2", "--peer", added.Peer, "--http", added.Http)).Ok();
        await added.UntilAsync("/v1/cluster", text => text.Contains("MaxQueues differs", StringComparison.Ordinal));
        Assert.Equal("node 1 is removed", (await old.CommandAsync("cluster", "remove", "1")).Ok());
        await added.UntilAsync("/v1/cluster", text => JsonNode.Parse(text)!["warnings"] is null);
        (await added.CommandAsync("job", job)).Ok();
        Assert.DoesNotMatch("has stored|cannot be dialed", old.Log + added.Log);
    }

    [Fact]
    public async Task AChangedHttpAddressTakesEffectOnEveryNode()
    {
        await ServedNode.StartClusterAsync(_nodes);
        _nodes[1].Settings["Http"] = $"http://{ServedNode.FreeAddress()}";
        await RestartAtAsync(_nodes[1], _nodes[1].Peer);
        foreach (ServedNode node in _nodes)
            await node.UntilAsync("/v1/cluster", text => text.Contains(_nodes[1].Http, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Shards", "2")]
    [InlineData("ClusterId", "other")]
    public async Task ASettingThatCannotChangeStopsTheStart(string name, string value)
    {
        await ServedNode.StartClusterAsync(_nodes[0]);
        await _nodes[0].StopAsync();
        _nodes[0].Settings[name] = value;
        Run.Result result = await Run.ToEndAsync(_nodes[0].Environment, input: null, "serve");
        Assert.Equal(2, result.Code);
        Assert.Contains(name, result.Error + result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task AnAsteriskListensOnEveryAvailableAddressFamily(bool isIPv6Disabled)
    {
        (ServedNode node, int port) = (_nodes[0], Scratch.FreePorts(3));
        node.SetMembers(node);
        node.Settings["Http"] = $"http://*:{port}";
        node.Settings["Peer"] = $"*:{port + 1}";
        node.Settings["Faktory"] = $"*:{port + 2}";
        node.Settings["AdminToken"] = node.Settings["ClusterSecret"] = $"{Guid.NewGuid()}";
        node.Variables["DOTNET_SYSTEM_NET_DISABLEIPV6"] = isIPv6Disabled ? "1" : "0";
        await node.RestartAsync();
        await node.UntilReadyAsync();
        for (int each = port; each < port + 3; each++)
        {
            new TcpClient("127.0.0.1", each).Dispose();
            Exception? overIPv6 = Record.Exception(() => new TcpClient("::1", each).Dispose());
            Assert.Equal(!isIPv6Disabled && HasIPv6Loopback(), overIPv6 is null);
        }
    }

    private static bool HasIPv6Loopback() =>
        NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(adapter => adapter.GetIPProperties().UnicastAddresses)
            .Any(unicast => unicast.Address.Equals(IPAddress.IPv6Loopback));

    private async Task RestartAtAsync(ServedNode node, string peer)
    {
        node.Settings["Peer"] = peer;
        node.SetMembers(_nodes);
        await node.RestartAsync();
    }

    private async Task RestoreAllFromAsync(ServedNode source)
    {
        string backup = $"{source.Data}.rq";
        (await Run.ToEndAsync("backup", "--from", source.Data, backup)).Ok();
        foreach (ServedNode node in _nodes)
        {
            Directory.Move(node.Data, $"{node.Data}.before");
            node.SetMembers(_nodes);
            (await Run.ToEndAsync(node.Environment, input: null, "restore", backup)).Ok();
        }
    }

    private async Task ExpectEverywhereAsync(string warning)
    {
        foreach (ServedNode node in _nodes)
        {
            await node.UntilAsync("/v1/cluster", text => text.Contains(warning, StringComparison.Ordinal));
            await Eventually.TrueAsync(() => node.Log.Contains(warning, StringComparison.Ordinal));
            Assert.Contains($"warning: {warning}", (await node.CommandAsync("cluster")).Lines);
        }
    }

    private async Task UntilHealthyAsync()
    {
        foreach (ServedNode node in _nodes)
        {
            await node.UntilAsync("/v1/cluster", text =>
                JsonNode.Parse(text) is { } cluster
                && cluster["warnings"] is null
                && cluster["shards"]![0]!["members"]!
                    .AsArray()
                    .Select(member => $"{member!["peer"]} {member["role"]} {member["reachable"]}{member["problem"]}")
                    .SequenceEqual(_nodes.Select(each => $"{each.Peer} voter true"))
            );
        }
    }
}
