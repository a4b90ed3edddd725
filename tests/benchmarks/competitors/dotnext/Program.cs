using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using RaftQueue.Harness;
using RaftQueue.PeerOnDotNext.Comparison;
using RaftQueue.PeerOnDotNext.Node;

// Runs the comparison, or one of the DotNext nodes that the comparison starts. Usage:
//   RaftQueue.PeerOnDotNext RAFTQUEUE DIRECTORY PORT ROUNDS UNMODIFIED ONLY
// For ../compare.sh, runs a three-node DotNext cluster until it is terminated:
//   RaftQueue.PeerOnDotNext cluster DIRECTORY PORT
if (args is ["cluster", var directory, var first])
{
    string name = $"DotNext {DotNextComparison.DotNextVersion}";
    using Cluster cluster = Contestant
        .OnDotNext(name, unmodified: false)
        .NewCluster(new ClusterPlan(directory, int.Parse(first, CultureInfo.InvariantCulture)));
    cluster.Start();
    var terminated = new TaskCompletionSource();
    using var signal = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context =>
    {
        context.Cancel = true;
        terminated.TrySetResult();
    });
    Console.WriteLine($"{name} is ready");
    await terminated.Task;
    return 0;
}

if (args[0] != "node")
{
    try
    {
        (int port, int rounds) = (
            int.Parse(args[2], CultureInfo.InvariantCulture),
            int.Parse(args[3], CultureInfo.InvariantCulture)
        );
        return new DotNextComparison(args[0], args[1], port, rounds, unmodified: bool.Parse(args[4])).Run(only: args[5]);
    }
    catch (Exception exception) when (exception is IOException or SocketException)
    {
        Console.WriteLine($"FAILED: {exception.Message}");
        Console.WriteLine("0 passed, 1 failed");
        return 1;
    }
}

var settings = PeerSettings.Parse(args[1..]);
Peer peer = await Peer.OpenAsync(settings);
await new PeerHttp(peer, settings).StartAsync();
await peer.JoinAsync();
await Console.In.ReadToEndAsync(); // run until the parent process exits
return 0;
