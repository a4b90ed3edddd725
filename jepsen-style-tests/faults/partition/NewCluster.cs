using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>Creates a cluster of nodes without any data.</summary>
internal static class NewCluster
{
    public static Cluster Of(Options options)
    {
        // Start from an empty directory, even with containers, because the history is written there too.
        if (Directory.Exists(options.Directory))
            Directory.Delete(options.Directory, recursive: true);
        Directory.CreateDirectory(options.Directory);
        return options.Compose.Length > 0 ? OfContainers(options) : OfProcesses(options);
    }

    /// <summary>Creates processes, each in the network namespace that run.sh set up for it.</summary>
    private static Cluster OfProcesses(Options options)
    {
        IEnumerable<NodeEndpoints> places = Enumerable
            .Range(1, options.Nodes)
            .Select(node => new NodeEndpoints(
                $"10.0.0.{node}",
                HttpPort: 8080,
                PeerPort: 9090,
                $"/run/netns/{options.Network}-{node}"
            ));
        string settings = $"\"AllowAnonymous\": true, \"Shards\": {options.Shards},";
        if (options.IsPlain)
            return new Cluster(options.Program, options.Directory, [.. places], settings);
        PeerCertificates.Issue(options.Program, options.Directory, places.Select(place => place.Host));
        return new Cluster([.. Enumerable.Range(1, options.Nodes).Select(WithTls)]);

        ProcessNode WithTls(int id) =>
            new(options.Program, options.Directory, id, [.. places], settings + PeerCertificates.Setting(options.Directory, id));
    }

    /// <summary>
    /// Creates the containers of docker-compose.cluster.yml; run.sh sets the images and ports in the environment. Compose must
    /// start the containers, or they would have no network. Nodes 4 and 5 are healthy only when they have become voters.
    /// </summary>
    private static Cluster OfContainers(Options options)
    {
        Tool.Run("/bin/sh", ["-c", $"({options.Compose} down -v -t 0 && {options.Compose} up -d --no-build --wait) 2>&1"]);
        return new Cluster([.. Enumerable.Range(1, options.Nodes).Select(ContainerNode.Of)]);
    }
}
