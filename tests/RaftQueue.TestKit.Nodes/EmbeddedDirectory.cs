using Microsoft.Extensions.Logging.Abstractions;
using RaftQueue.Runtime;
using RaftQueue.Server.Hosting;

namespace RaftQueue.TestKit.Nodes;

public static class EmbeddedDirectory
{
    /// <summary>Creates the data directory of an embedded node at an earlier cluster version.</summary>
    public static async Task CreateAsync(string directory, byte clusterVersion)
    {
        const string Loopback = "http://127.0.0.1:0";
        var options = new ServerOptions
        {
            ClusterId = "embedded",
            NodeId = 1,
            DataDirectory = directory,
            Http = HttpAddress.TryParse(Loopback)!,
            Peer = "embedded:0",
            Members = [new MemberSetting(1, "embedded:0", Loopback)],
            IsEmbedded = true,
            WalSegmentBytes = 4 << 20,
            Limits = new() { BodyBytes = 3 << 20 },
            MaxClusterVersion = clusterVersion,
        };
        Exception? failure = null;
        Node node = NodeStartup.Start(options, NullLogger.Instance, new SystemClock(), exception => failure = exception);
        await Eventually.TrueAsync(() => node.IsReady || failure is not null);
        await node.StopAsync(TimeSpan.FromSeconds(30));
        Assert.Null(failure);
    }
}
