using System.CommandLine;
using RaftQueue.Commands;

namespace RaftQueue.Init;

/// <summary>Writes the settings, secrets and certificates for a cluster on several machines. It contacts none of them.</summary>
internal static class InitCommand
{
    public const int MaxHosts = 9;

    private const string DefaultDirectory = "cluster";
    private const string DefaultClusterId = "raftqueue";
    private const int DefaultPort = 8443;
    private const int DefaultPeerPort = 9090;
    private const int MaxClusterIdLength = 128;

    private static readonly Argument<string[]> Hosts = new("HOST")
    {
        Description = "The DNS name or IP address at which clients and the other nodes reach a machine.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private static readonly Option<string?> Root = new("--dir")
    {
        Description = $"The directory for the cluster's files. Default: {DefaultDirectory}.",
        HelpName = "DIR",
    };

    private static readonly Option<string?> ClusterId = new("--cluster-id")
    {
        Description = $"The name of the cluster. Default: {DefaultClusterId}.",
        HelpName = "NAME",
    };

    private static readonly Option<int?> Port = new("--port")
    {
        Description = $"The HTTPS port for clients. Default: {DefaultPort}.",
        HelpName = "PORT",
    };

    private static readonly Option<int?> PeerPort = new("--peer-port")
    {
        Description = $"The port for traffic between nodes. Default: {DefaultPeerPort}.",
        HelpName = "PORT",
    };

    private static readonly Option<string[]> LoadBalancers = new("--load-balancer")
    {
        Description =
            "The DNS name or IP address of a load balancer, which every node's certificate then includes. Can be repeated. "
            + "Later runs keep these names, unless --renew is given new ones.",
        HelpName = "NAME",
    };

    private static readonly Option<bool> Add = new("--add")
    {
        Description = "Write the files for one more HOST of the existing cluster in DIR.",
    };

    private static readonly Option<bool> Renew = new("--renew")
    {
        Description = "Issue new certificates to all nodes of the existing cluster in DIR.",
    };

    public static Command Build()
    {
        var command = new Command(
            "init",
            "Write the settings, secrets and TLS certificates for a cluster, with one directory per host."
        )
        {
            Hosts,
            Root,
            ClusterId,
            Port,
            PeerPort,
            LoadBalancers,
            Add,
            Renew,
        };
        command.SetAction(parsed =>
        {
            Console.Out.WriteLine(Run(parsed, DateTimeOffset.UtcNow));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>Writes the files and returns the text that describes the next steps.</summary>
    /// <exception cref="UsageException">The arguments are invalid. Nothing was written.</exception>
    internal static string Run(ParseResult parsed, DateTimeOffset now)
    {
        string root = parsed.GetValue(Root) ?? DefaultDirectory;
        if (root.Length == 0)
            throw new UsageException("--dir must not be empty.");
        var directory = new ClusterDirectory(root);
        HostName[] hosts = [.. (parsed.GetValue(Hosts) ?? []).Select(HostName.Parse)];
        HostName[] loadBalancers = [.. (parsed.GetValue(LoadBalancers) ?? []).Select(HostName.Parse).Distinct()];
        (bool adds, bool renews) = (parsed.GetValue(Add), parsed.GetValue(Renew));
        if (!adds && !renews)
        {
            SettingsFile settings = NewSettings(parsed, hosts);
            return NextSteps.AfterCreate(directory, settings.Members, directory.Create(settings, loadBalancers, now));
        }

        if (Array.Find<Option>([ClusterId, Port, PeerPort], option => parsed.GetResult(option) is not null) is { } given)
            throw new UsageException($"{given.Name} applies only to a new cluster.");
        if (renews)
        {
            if (adds || hosts.Length > 0)
                throw new UsageException("--renew applies to all nodes; it takes neither a HOST nor --add.");
            (string previous, DateTimeOffset expiresAt) = directory.Renew(loadBalancers, now);
            return NextSteps.AfterRenew(directory, previous, expiresAt);
        }

        if (loadBalancers.Length > 0)
            throw new UsageException("--load-balancer changes the certificates of all nodes; use it with --renew.");
        return hosts is [var host]
            ? NextSteps.AfterAdd(directory, directory.Add(host, now))
            : throw new UsageException("--add takes exactly one HOST, because nodes join one at a time.");
    }

    private static SettingsFile NewSettings(ParseResult parsed, HostName[] hosts)
    {
        if (hosts.Length is 0 or > MaxHosts)
            throw new UsageException($"specify 1 to {MaxHosts} hosts, such as: raftqueue init 10.0.0.1 10.0.0.2 10.0.0.3");
        if (hosts.CountBy(host => host).FirstOrDefault(count => count.Value > 1).Key is { } repeated)
            throw new UsageException($"{repeated.Text} is listed twice; for several nodes on one machine, use 'raftqueue dev'.");
        (int port, int peerPort) = (parsed.GetValue(Port) ?? DefaultPort, parsed.GetValue(PeerPort) ?? DefaultPeerPort);
        UsageException.ThrowIfOutOfRange(Port.Name, port, 1, ushort.MaxValue);
        UsageException.ThrowIfOutOfRange(PeerPort.Name, peerPort, 1, ushort.MaxValue);
        if (port == peerPort)
            throw new UsageException($"--port and --peer-port are both {port}; they must differ.");
        string clusterId = parsed.GetValue(ClusterId) ?? DefaultClusterId;
        if (clusterId.Length is 0 or > MaxClusterIdLength || !clusterId.All(IsNameCharacter))
            throw new UsageException($"--cluster-id must be 1 to {MaxClusterIdLength} characters from A-Z, a-z, 0-9 and . _ : -");
        return SettingsFile.Create(clusterId, [.. hosts.Select((host, index) => new Member(index + 1, host, port, peerPort))]);
    }

    private static bool IsNameCharacter(char character) =>
        char.IsAsciiLetterOrDigit(character) || character is '.' or '_' or ':' or '-';
}
