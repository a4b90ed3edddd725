using System.Globalization;
using RaftQueue.Harness;

namespace RaftQueue.Gray;

/// <summary>The firewalls of the hosts that run.sh has created. A host is named by the last byte of its address.</summary>
internal sealed class Network(string name)
{
    public const int FirstNameServer = 253;
    public const int Harness = 254;
    public const int HttpPort = 8080;
    public const int PeerPort = 9090;
    public static readonly int[] Nodes = [1, 2, 3];
    public static readonly int[] Clients = [4, 5, 6];

    public NodeEndpoints[] Endpoints =>
        [.. Nodes.Select(id => new NodeEndpoints(Address(id), HttpPort, PeerPort, Namespace(id)))];

    public static string Address(int host) => $"10.0.0.{host}";

    public static string HostName(int node) => $"node{node}.test";

    public static string PeerName(int node) => $"{HostName(node)}:{PeerPort}";

    public string Namespace(int host) => $"/run/netns/{name}-{host}";

    public string Run(int host, string command) => Tool.Run("nsenter", [$"--net={Namespace(host)}", .. command.Split(' ')]);

    /// <summary>Drops packets at their receiver, so that the sender is not notified.</summary>
    public void Drop(int[] from, int[] to, string match = "-p all")
    {
        foreach (int host in to)
            Run(host, $"iptables --wait -A INPUT -s {List(from.Except([host]))} {match} -j DROP");
    }

    public void Allow(int[] from, int[] to)
    {
        foreach (int host in to)
            Run(host, $"iptables --wait -D INPUT -s {List(from.Except([host]))} -j DROP");
    }

    public void Cut(int host, int[] others, string match = "-p all")
    {
        Drop(others, [host], match);
        Drop([host], others, match);
    }

    public void RefuseOtherNodes(int client, int node) =>
        Run(client, $"iptables --wait -A OUTPUT -d {List(Nodes.Except([node]))} -p tcp -j REJECT --reject-with tcp-reset");

    public void StopRefusing()
    {
        foreach (int client in Clients)
            Run(client, "iptables --wait -F OUTPUT");
    }

    /// <summary>Returns the number of packets that the current rules of the nodes have dropped.</summary>
    public long Dropped(params int[] from) =>
        Nodes
            .SelectMany(host => Run(host, "iptables --wait -nvxL INPUT").Split('\n'))
            .Select(rule => rule.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(fields => fields.Intersect(from.Select(Address)).Any())
            .Sum(fields => long.Parse(fields[0], CultureInfo.InvariantCulture));

    public void Heal()
    {
        foreach (int host in Nodes.Concat(Clients))
            Run(host, "iptables --wait -F");
    }

    private static string List(IEnumerable<int> hosts) => string.Join(',', hosts.Select(Address));
}
