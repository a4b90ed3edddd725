using System.Diagnostics;

namespace RaftQueue.Harness;

/// <summary>A cluster on this machine.</summary>
internal sealed class Cluster : IDisposable
{
    private const int Nodes = 3;
    private const int PeerPortsAbove = 1000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    /// <summary>Three nodes on loopback.</summary>
    /// <param name="program">The built command.</param>
    /// <param name="directory">For data, settings and logs of all nodes.</param>
    /// <param name="port">HTTP of the first node; the others follow, peers use those 1,000 above.</param>
    /// <param name="settings">More settings of every node, JSON properties each ended by a comma.</param>
    public Cluster(string program, string directory, int port, string settings = "")
        : this(program, directory, [.. Enumerable.Range(port, Nodes).Select(http => new NodePlace("127.0.0.1", http, http + PeerPortsAbove))], settings)
    {
    }

    /// <summary>A node at each of these places.</summary>
    public Cluster(string program, string directory, IReadOnlyList<NodePlace> places, string settings)
        : this([.. Enumerable.Range(1, places.Count).Select(id => new ProcessNode(program, directory, id, places, settings))]) =>
        Directory.CreateDirectory(directory);

    /// <summary>Of nodes in the order of their ids.</summary>
    public Cluster(IReadOnlyList<ClusterNode> nodes) => All = nodes;

    public IReadOnlyList<ClusterNode> All { get; }

    /// <summary>Those whose process is there.</summary>
    public IReadOnlyList<ClusterNode> Running => [.. All.Where(node => node.IsRunning)];

    /// <summary>Starts all nodes at once; gives the time until the last one is ready.</summary>
    public TimeSpan Start()
    {
        long start = Stopwatch.GetTimestamp();
        foreach (ClusterNode node in All) node.Start();
        foreach (ClusterNode node in All) MustBeReady(node);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Starts one node; gives the time until it is ready.</summary>
    public static TimeSpan Start(ClusterNode node, TimeSpan? patience = null)
    {
        long start = Stopwatch.GetTimestamp();
        node.Start();
        MustBeReady(node, patience);
        return Stopwatch.GetElapsedTime(start);
    }

    /// <summary>Waits until one node leads and all members have the whole log, so that trials do not disturb each other.</summary>
    public ClusterNode WaitUntilEven(TimeSpan? patience = null)
    {
        TimeSpan most = patience ?? Patience;
        long start = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(start) < most)
        {
            if (All.FirstOrDefault(node => node.Cluster() is { IsEven: true }) is { } leader) return leader;
            Thread.Sleep(20);
        }

        throw new IOException($"The nodes did not come to the same log within {most.TotalSeconds} s.");
    }

    /// <summary>Whom most nodes take for the leader; null when nobody says.</summary>
    /// <param name="asked">Who is asked; null for all.</param>
    public ClusterNode? Leader(IEnumerable<ClusterNode>? asked = null)
    {
        int leader = (asked ?? All).Select(node => node.Cluster()?.Leader ?? 0).Where(id => id > 0).GroupBy(id => id).MaxBy(group => group.Count())?.Key ?? 0;
        return All.FirstOrDefault(node => node.Id == leader);
    }

    public void KillAll()
    {
        foreach (ClusterNode node in All) node.Send(Signals.Kill);
        foreach (ClusterNode node in All) node.WaitForEnd();
    }

    public void Dispose()
    {
        foreach (ClusterNode node in All) node.Dispose();
    }

    private static void MustBeReady(ClusterNode node, TimeSpan? patience = null)
    {
        TimeSpan most = patience ?? Patience;
        if (!node.WaitUntilReady(most)) throw new IOException($"Node {node.Id} was not ready within {most.TotalSeconds} s; see {node.LogFile}.");
    }
}
