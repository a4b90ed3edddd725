using System.Globalization;
using System.Net;
using Microsoft.Extensions.Configuration;
using RaftQueue.Faktory;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using RaftQueue.Runtime;
using RaftQueue.Server.Contracts;
using RaftQueue.Server.Http;
using RaftQueue.Transport;

namespace RaftQueue.Server.Hosting;

/// <summary>Turns configuration into validated <see cref="ServerOptions"/>.</summary>
internal static class SettingsReader
{
    public const string SectionName = "RaftQueue";

    private const int KubernetesShutdownDelayMs = 3000;
    private const string MembersRule = "a list of { Id, Peer, Http }";
    internal const string HttpRule = "http://HOST:PORT or https://HOST:PORT";
    internal const string PeerRule = "HOST:PORT, such as 127.0.0.1:9090";
    private const string NameRule = "1 to 128 characters from A-Z, a-z, 0-9 and . _ : -";
    private static readonly string[] TopLevel = [SectionName, "Logging", HttpsCertificate.SectionName];

    /// <summary>Reads and validates the <c>RaftQueue</c> section.</summary>
    /// <param name="listens">False if no address will be bound, as in a restore, which skips the access control checks.</param>
    /// <param name="memoryLimitMiB">The memory limit of the process, which determines the default memory budget.</param>
    /// <exception cref="SettingsException">A setting is invalid, missing or unknown.</exception>
    public static ServerOptions Read(IConfiguration configuration, bool listens = true, long? memoryLimitMiB = null)
    {
        var settings = new SettingsSection(configuration.GetSection(SectionName));
        int heartbeat = settings.Integer("HeartbeatMs", 1, 10_000, 50);
        HttpAddress http = ReadHttp(settings);
        HttpAddress? faktory = ReadFaktory(settings, http);
        (string? adminToken, string? previousToken) = ReadAdminTokens(settings);
        ServerOptions options = settings.Fill(
            new ServerOptions
            {
                ClusterId = settings.Text("ClusterId", NameRule, IsName),
                NodeId = settings.Integer("NodeId", 1, int.MaxValue),
                DataDirectory = ReadDataDirectory(settings),
                Http = http,
                Faktory = faktory,
                FaktoryPassword = faktory is null || adminToken is null ? null : new FaktoryPassword(adminToken, previousToken),
                Peer = settings.Text("Peer", PeerRule, IsListenAddress),
                PeerTls = settings.Has("PeerTls") ? new PeerCertificate(settings.Section("PeerTls")) : null,
                ClusterSecret = ReadClusterSecret(settings),
                AdminToken = adminToken is null ? null : new AdminToken(adminToken),
                PreviousAdminToken = previousToken is null ? null : new AdminToken(previousToken),
                AllowAnonymous = settings.Bool("AllowAnonymous", defaultValue: false),
                AllowedHosts = ReadAllowedHosts(settings),
                TrustedProxies = ReadProxies(settings),
                Members = ReadMembers(settings),
                Join = settings.Bool("Join", defaultValue: false),
                MembersMoved = settings.Bool("MembersMoved", defaultValue: false),
                HeartbeatMs = heartbeat,
                ElectionTimeoutMs = settings.Integer("ElectionTimeoutMs", 3 * heartbeat, 120_000, Math.Max(300, 3 * heartbeat)),
                QuorumMemory = ReadDurability(settings),
                UseKestrelListener = settings.Bool("UseKestrelListener", defaultValue: false),
                HttpLimits = settings.Section("HttpLimits").FillAll(new HttpLimits()),
                Limits = settings.Section("Limits").FillAll(new RequestLimits()),
                MaxStateMiB = (int?)settings.OptionalLong("MaxStateMiB", StateLimit.MinMiB, StateLimit.MaxMiB),
                DefaultKeepDeadMs = settings.OptionalLong("DefaultKeepDeadMs", 0, RequestLimits.MaxDurationMs),
                MemoryLimitMiB = memoryLimitMiB,
                MaxClusterVersion = ActsAsNextRelease(configuration) ? ClusterVersions.TestOnly : ClusterVersions.Newest,
                ShutdownDelayMs = DefaultShutdownDelayMs(configuration, http),
            }
        );
        if (!settings.Has(nameof(ServerOptions.MemoryBudgetMiB)))
            options = options with { MemoryBudgetMiB = MemoryBudget.DefaultMiB(memoryLimitMiB, options.Shards) };
        settings.RejectUnknown();
        if (listens)
            CheckAccessControl(settings, options);
        CheckConsistency(settings, options);
        CheckMembersMoved(settings, options);
        HttpsCertificate.Check(configuration, options.Http);
        return options;
    }

    /// <summary>Rejects unknown top-level sections in the settings file or on the command line.</summary>
    public static void RejectUnknownSections(IConfiguration configuration, string source)
    {
        foreach (IConfigurationSection section in configuration.GetChildren())
        {
            if (TopLevel.Contains(section.Key, StringComparer.OrdinalIgnoreCase))
                continue;
            throw new SettingsException(
                $"{section.Key}{SettingsSection.FormatValue(section)} in {source} is not a setting; "
                    + $"the valid sections are {string.Join(", ", TopLevel)}."
            );
        }
    }

    /// <summary>
    /// Only the environment can supply this key. Its value states the consequence: no release reads data of the test version.
    /// </summary>
    private static bool ActsAsNextRelease(IConfiguration configuration) =>
        configuration["RAFTQUEUE_TEST_NEXT_VERSION"] == "make-my-data-unreadable";

    /// <summary>
    /// Kubernetes sends SIGTERM while it is still removing the pod from its services. Elsewhere, a delay helps only behind a load
    /// balancer, whose probe interval is unknown. Every pod has the environment variable.
    /// </summary>
    private static int DefaultShutdownDelayMs(IConfiguration configuration, HttpAddress http) =>
        http.IsLoopback || string.IsNullOrEmpty(configuration["KUBERNETES_SERVICE_HOST"]) ? 0 : KubernetesShutdownDelayMs;

    /// <summary>With or without its white space, the name could lead a node away from its data, so neither is assumed.</summary>
    private static string ReadDataDirectory(SettingsSection settings) =>
        settings.Text("DataDirectory", "a directory, without a blank or line break around its name", path =>
            path.Length > 0 && path == settings.Untrimmed("DataDirectory")
        );

    private static HttpAddress ReadHttp(SettingsSection settings)
    {
        const string Rule =
            "http://ADDRESS:PORT or https://ADDRESS:PORT with an IP address, localhost or * (any), such as http://127.0.0.1:8080";
        return HttpAddress.TryParse(settings.Text("Http", Rule, text => HttpAddress.TryParse(text) is not null))!;
    }

    /// <summary>Returns the Faktory address, which uses TLS if HTTP does, or null if it is not set.</summary>
    private static HttpAddress? ReadFaktory(SettingsSection settings, HttpAddress http)
    {
        const string Rule = "ADDRESS:PORT with an IP address, localhost or * (any), such as 127.0.0.1:7419";
        string text = settings.Text("Faktory", Rule, text => text.Length == 0 || Parse(text) is not null, defaultValue: "");
        return text.Length == 0 ? null : Parse(text)! with { Text = text };

        HttpAddress? Parse(string text) =>
            IsListenAddress(text) ? HttpAddress.TryParse($"{(http.IsHttps ? "https" : "http")}://{text}") : null;
    }

    private static (string? Current, string? Previous) ReadAdminTokens(SettingsSection settings)
    {
        string? current = settings.Secret("AdminToken", AdminToken.Rule, AdminToken.IsValid);
        string? previous = settings.Secret("PreviousAdminToken", AdminToken.Rule, AdminToken.IsValid);
        if (previous is null)
            return (current, null);
        string currentPath = settings.PathOfSecret("AdminToken");
        string previousPath = settings.PathOfSecret("PreviousAdminToken");
        if (current is null)
            throw new SettingsException($"{currentPath} is missing; it is required if {previousPath} is set.");
        return current == previous
            ? throw new SettingsException($"{previousPath} is the same as {currentPath}; it must be the token to be replaced.")
            : (current, previous);
    }

    private static ClusterSecret? ReadClusterSecret(SettingsSection settings)
    {
        const string Rule = "16 characters or more, such as the output of 'openssl rand -hex 32', and the same on all nodes";
        string? secret = settings.Secret("ClusterSecret", Rule, static text => text.Length >= 16);
        string? previous = settings.Secret("PreviousClusterSecret", Rule, static text => text.Length >= 16);
        // During a rolling update, the other nodes still count white space around the variable as part of the secret.
        if (secret is not null)
            return new ClusterSecret(secret, previous ?? settings.Untrimmed("ClusterSecret"));
        return previous is null
            ? null
            : throw new SettingsException(
                $"{settings.PathOf("ClusterSecret")} is missing; "
                    + $"it is required if {settings.PathOfSecret("PreviousClusterSecret")} is set."
            );
    }

    private static string[] ReadAllowedHosts(SettingsSection settings)
    {
        const string Rule = "comma-separated host names, such as queue.example.org, *.example.org; or * for all";
        return Hosts(settings.Text("AllowedHosts", Rule, text => Hosts(text).All(IsHost), defaultValue: ""));

        static string[] Hosts(string text) =>
            text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

        static bool IsHost(string host) =>
            host == "*"
            || Uri.CheckHostName(host.StartsWith("*.", StringComparison.Ordinal) ? host[2..] : host) != UriHostNameType.Unknown;
    }

    private static List<IPNetwork> ReadProxies(SettingsSection settings)
    {
        const string Rule = "comma-separated IP addresses or networks, such as 10.0.0.5, 10.1.0.0/16";
        return Networks(settings.Text("TrustedProxies", Rule, text => Networks(text) is not null, defaultValue: ""))!;
    }

    /// <summary>Parses comma-separated IP addresses and CIDR networks. Returns null if any entry is invalid.</summary>
    private static List<IPNetwork>? Networks(string text)
    {
        var networks = new List<IPNetwork>();
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            string cidr =
                part.Contains('/') ? part
                : part.Contains(':') ? $"{part}/128"
                : $"{part}/32";
            if (!IPNetwork.TryParse(cidr, out IPNetwork network))
                return null;
            networks.Add(network);
        }

        return networks;
    }

    private static bool ReadDurability(SettingsSection settings) =>
        settings.Text(
            "Durability",
            "quorum-fsync or quorum-memory",
            text => text is "quorum-fsync" or "quorum-memory",
            "quorum-fsync"
        ) == "quorum-memory";

    private static List<MemberSetting> ReadMembers(SettingsSection settings)
    {
        var members = new List<MemberSetting>();
        foreach (SettingsSection item in settings.Items("Members", MembersRule))
        {
            members.Add(
                new MemberSetting(
                    item.Integer("Id", 1, int.MaxValue),
                    item.Text("Peer", PeerRule, IsHostAndPort),
                    item.Text("Http", HttpRule, IsHttpUrl)
                )
            );
            item.RejectUnknown();
        }

        return members;
    }

    /// <summary>Requires authentication on every address that other machines can reach.</summary>
    private static void CheckAccessControl(SettingsSection settings, ServerOptions options)
    {
        CheckAccessControl(settings, options, "Http", options.Http, "http://127.0.0.1:8080");
        if (options.Faktory is not null)
            CheckAccessControl(settings, options, "Faktory", options.Faktory, "127.0.0.1:7419");

        if (!IsLoopback(options.Peer) && options.ClusterSecret is null && options.PeerTls is null)
        {
            throw new SettingsException(
                $"{settings.PathOf("Peer")} is \"{options.Peer}\", where others can impersonate a node; "
                    + $"set {settings.PathOf("ClusterSecret")} to the same secret on all nodes, "
                    + $"or configure certificates in {settings.PathOf("PeerTls")}, "
                    + "or use a loopback address such as 127.0.0.1:9090."
            );
        }
    }

    private static void CheckAccessControl(
        SettingsSection settings,
        ServerOptions options,
        string name,
        HttpAddress address,
        string example
    )
    {
        if (address.IsLoopback || options.AdminToken is not null || options.AllowAnonymous)
            return;
        throw new SettingsException(
            $"{settings.PathOf(name)} is \"{address.Text}\", which others can reach without a token; "
                + $"set {settings.PathOf("AdminToken")} to a secret, "
                + $"or {settings.PathOf("AllowAnonymous")} to true to give every client full access, "
                + $"or use a loopback address such as {example}."
        );
    }

    private static void CheckConsistency(SettingsSection settings, ServerOptions options)
    {
        if (options.MemoryBudgetMiB < 2 * NodeOptions.ShardMiB * options.Shards)
        {
            throw new SettingsException(
                $"{settings.PathOf("MemoryBudgetMiB")} is {options.MemoryBudgetMiB}; "
                    + $"it must be at least {2 * NodeOptions.ShardMiB} for each of the {options.Shards} shards."
            );
        }

        if (options.Members.Count is 0 or > NodeOptions.MaxMembers)
        {
            throw new SettingsException(
                $"{settings.PathOf("Members")} has {options.Members.Count} members; "
                    + $"it must be {MembersRule} with 1 to {NodeOptions.MaxMembers} members."
            );
        }

        for (int i = 0; i < options.Members.Count; i++)
        {
            MemberSetting member = options.Members[i];
            MemberSetting? other = options.Members.Take(i).FirstOrDefault(m => m.Id == member.Id || m.Peer == member.Peer);
            if (other is null)
                continue;
            string which = other.Id == member.Id ? $"Id is \"{member.Id}\"" : $"Peer is \"{member.Peer}\"";
            throw new SettingsException(
                $"{settings.PathOf($"Members:{i}")}:{which}, the same as another member's; each must be unique."
            );
        }

        if (options.Join && options.Members.All(member => member.Id == options.NodeId))
        {
            throw new SettingsException(
                $"{settings.PathOf("Join")} is \"true\"; {settings.PathOf("Members")} must name the nodes of the "
                    + $"cluster that this one is to join."
            );
        }

        if (!options.Join && options.Members.All(member => member.Id != options.NodeId))
        {
            string ids = string.Join(", ", options.Members.Select(member => member.Id));
            throw new SettingsException(
                $"{settings.PathOf("NodeId")} is \"{options.NodeId}\"; it must be one of the members' ids ({ids})."
            );
        }
    }

    /// <summary>Nodes that disagree about addresses could lose contact, so only a local cluster may override them.</summary>
    private static void CheckMembersMoved(SettingsSection settings, ServerOptions options)
    {
        bool isDev =
            options.ClusterId == "dev"
            && options.Members.All(member => member.Peer.StartsWith("127.0.0.1:", StringComparison.Ordinal));
        if (options.MembersMoved && !isDev)
        {
            throw new SettingsException(
                $"{settings.PathOf("MembersMoved")} is \"true\"; it is only for clusters that 'raftqueue dev' created. "
                    + "To change a node's address, follow \"Move a node\" in the operations guide."
            );
        }
    }

    private static bool IsName(string text) => QueueName.IsValid(System.Text.Encoding.UTF8.GetBytes(text));

    private static bool IsListenAddress(string text) =>
        IsHostAndPort(text.StartsWith("*:", StringComparison.Ordinal) ? $"0.0.0.0{text[1..]}" : text);

    internal static bool IsHostAndPort(string text)
    {
        int colon = text.LastIndexOf(':');
        if (colon < 1 || !int.TryParse(text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out int port))
            return false;
        string host = text[..colon];
        bool isV6 = host.StartsWith('[') && host.EndsWith(']');
        return port <= 65_535
            && Uri.CheckHostName(isV6 ? host[1..^1] : host) != UriHostNameType.Unknown
            && (isV6 || !host.Contains(':'));
    }

    private static bool IsLoopback(string peer) =>
        HostAndPort.TryParse(peer, out HostAndPort parsed)
        && (
            parsed.Host == "localhost"
            || (IPAddress.TryParse(parsed.Host, out IPAddress? address) && IPAddress.IsLoopback(address))
        );

    internal static bool IsHttpUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? uri) && uri.Scheme is "http" or "https" && uri.PathAndQuery == "/";
}
