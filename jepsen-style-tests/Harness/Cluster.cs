using System.Diagnostics;

namespace RaftQueue.Harness;

/// <summary>A cluster of nodes on the local machine.</summary>
internal sealed class Cluster : IDisposable
{
    private const int Nodes = 3;
    private const int PeerPortOffset = 1000;
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(60);

    /// <summary>Creates a cluster of three nodes on the loopback interface.</summary>
    /// <param name="program">The path of the built executable.</param>
    /// <param name="directory">The directory for the data, settings and logs of all nodes.</param>
    /// <param name="port">
    /// The HTTP port of the first node. The other nodes use the following ports, and each peer port is 1,000 higher.
    /// </param>
    /// <param name="settings">Additional settings for every node, as JSON properties that each end with a comma.</param>
    public Cluster(string program, string directory, int port, string settings = "")
        : this(
            program,
            directory,
            [.. Enumerable.Range(port, Nodes).Select(http => new NodeEndpoints("127.0.0.1", http, http + PeerPortOffset))],
            settings
        ) { }

    public Cluster(string program, string directory, IReadOnlyList<NodeEndpoints> addresses, string settings)
        : this([
            .. Enumerable.Range(1, addresses.Count).Select(id => new ProcessNode(program, directory, id, addresses, settings)),
        ]) => Directory.CreateDirectory(directory);

    /// <summary>Creates a cluster from nodes that are ordered by id.</summary>
    public Cluster(IReadOnlyList<ClusterNode> nodes) => All = nodes;

    public IReadOnlyList<ClusterNode> All { get; }

    public IReadOnlyList<ClusterNode> Running => [.. All.Where(node => node.IsRunning)];

    /// <summary>Starts all nodes concurrently and returns the time until the last one is ready.</summary>
    public TimeSpan Start()
    {
        long start = Stopwatch.GetTimestamp();
        foreach (ClusterNode node in All)
            node.Start();
        foreach (ClusterNode node in All)
            EnsureReady(node);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Starts one node and returns the time until it is ready.</summary>
    public static TimeSpan Start(ClusterNode node, TimeSpan? timeout = null)
    {
        long start = Stopwatch.GetTimestamp();
        node.Start();
        EnsureReady(node, timeout);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>
    /// Waits until there is a leader and all members have its complete log, so that one trial does not affect the next.
    /// </summary>
    public ClusterNode WaitUntilCaughtUp(TimeSpan? timeout = null)
    {
        TimeSpan limit = timeout ?? DefaultTimeout;
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < limit)
        {
            // A leader that was frozen reports its old view until it hears from its successor.
            if (Leader() is { } leader && leader.Cluster() is { IsCaughtUp: true })
                return leader;
            Thread.Sleep(20);
        }

        throw new IOException($"The nodes' logs did not converge within {limit.TotalSeconds} s.");
    }

    /// <summary>Returns the node that most nodes report as the leader, or null if none reports a leader.</summary>
    /// <param name="queried">The nodes to query; null for all nodes.</param>
    public ClusterNode? Leader(IEnumerable<ClusterNode>? queried = null)
    {
        int leader = (queried ?? All)
            .Select(node => node.Cluster()?.Leader ?? 0)
            .Where(id => id > 0)
            .GroupBy(id => id)
            .MaxBy(group => group.Count())
            ?.Key
            ?? 0;
        return All.FirstOrDefault(node => node.Id == leader);
    }

    public void KillAll()
    {
        foreach (ClusterNode node in All)
            node.Send(Signals.Kill);
        foreach (ClusterNode node in All)
            node.WaitForExit();
    }

    public void Dispose()
    {
        foreach (ClusterNode node in All)
            node.Dispose();
    }

    private static void EnsureReady(ClusterNode node, TimeSpan? timeout = null)
    {
        TimeSpan limit = timeout ?? DefaultTimeout;
        if (!node.WaitUntilReady(limit))
            throw new IOException($"Node {node.Id} was not ready within {limit.TotalSeconds} s; see {node.LogFile}.");
    }
}
