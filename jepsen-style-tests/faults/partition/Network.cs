using System.Globalization;
using System.Text;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>
/// The links between the nodes, each of which has its own network namespace. A cut is silent: the receiver's firewall drops the
/// packets without notifying the sender. Clients use a separate address and can always reach every node.
/// </summary>
internal sealed class Network(Cluster cluster)
{
    /// <summary>The number of packets that the firewalls dropped during network partitions that have since ended.</summary>
    public long Lost { get; private set; }

    /// <summary>
    /// Replaces the firewall rules of all running nodes so that exactly these directed links are cut. Call it again after a node
    /// restarts, because the node may have lost its rules.
    /// </summary>
    /// <exception cref="IOException">A firewall rejected its rules.</exception>
    public void Cut(IReadOnlyCollection<(int From, int To)> links)
    {
        foreach (ClusterNode node in cluster.All)
        {
            if (node.Endpoints is not { } place)
                continue;
            var rules = new StringBuilder("*filter\n");
            foreach ((int from, int to) in links)
            {
                if (to == node.Id && cluster.All[from - 1].Endpoints is { } sender)
                    rules.Append(CultureInfo.InvariantCulture, $"-A INPUT -s {sender.Host} -j DROP\n");
            }

            string inside = $"--net={place.NetworkNamespace}";
            Lost += Tool.Run("nsenter", [inside, "iptables", "--wait", "-nvxL", "INPUT"])
                .Split('\n')
                .Skip(2)
                .Where(line => line.Length > 0)
                .Sum(rule => long.Parse(rule.TrimStart().Split(' ')[0], CultureInfo.InvariantCulture));
            Tool.Run("nsenter", [inside, "iptables-restore", "--wait"], $"{rules}COMMIT\n");
        }
    }
}
