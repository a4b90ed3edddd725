using System.Globalization;
using System.Text;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>
/// The cables between the nodes, each of which has a network namespace of its own. A cut cable is silence: the receiver's firewall drops what
/// comes, and nobody is told. Clients come from an address of their own and reach every node always.
/// </summary>
internal sealed class Network(Cluster cluster)
{
    /// <summary>How many packets did not arrive because of cuts that are mended.</summary>
    public long Lost { get; private set; }

    /// <summary>From now on exactly these ways are cut. A node without a place has no rules when it comes back.</summary>
    /// <exception cref="IOException">A firewall did not take its rules.</exception>
    public void Cut(IReadOnlyCollection<(int From, int To)> ways)
    {
        foreach (ClusterNode node in cluster.All)
        {
            if (node.Place is not { } place) continue;
            var rules = new StringBuilder("*filter\n");
            foreach ((int from, int to) in ways)
            {
                if (to == node.Id && cluster.All[from - 1].Place is { } sender) rules.Append(CultureInfo.InvariantCulture, $"-A INPUT -s {sender.Host} -j DROP\n");
            }

            string inside = $"--net={place.NetworkNamespace}";
            Lost += Tool.Run("nsenter", [inside, "iptables", "--wait", "-nvxL", "INPUT"]).Split('\n').Skip(2).Where(line => line.Length > 0)
                .Sum(rule => long.Parse(rule.TrimStart().Split(' ')[0], CultureInfo.InvariantCulture));
            Tool.Run("nsenter", [inside, "iptables-restore", "--wait"], $"{rules}COMMIT\n");
        }
    }
}
