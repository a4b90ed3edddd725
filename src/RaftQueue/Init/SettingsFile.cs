using System.Text.Json;
using System.Text.Json.Nodes;

namespace RaftQueue.Init;

/// <summary>
/// A node's settings file. It names the secrets and certificates by relative paths, so they must stay in the same directory
/// as the file. The systemd unit in cluster-config loads the same names.
/// </summary>
internal sealed class SettingsFile
{
    public const string Name = "node.json";
    public const string Certificate = "node.crt";
    public const string Key = "node.key";
    public const string Authority = "ca.crt";
    public const string AdminToken = "admin-token";
    public const string ClusterSecret = "cluster-secret";

    private const string SectionName = "RaftQueue";
    private const string MembersName = "Members";
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    private readonly JsonNode _root;

    private SettingsFile(JsonNode root, IReadOnlyList<Member> members) => (_root, Members) = (root, members);

    public IReadOnlyList<Member> Members { get; }

    /// <summary>Creates the settings that all nodes of a new cluster share.</summary>
    public static SettingsFile Create(string clusterId, IReadOnlyList<Member> members) =>
        new(
            new JsonObject
            {
                [SectionName] = new JsonObject
                {
                    ["ClusterId"] = clusterId,
                    ["NodeId"] = null,
                    ["Http"] = null,
                    ["Peer"] = null,
                    ["DataDirectory"] = "/var/lib/raftqueue/data",
                    ["AdminTokenFile"] = AdminToken,
                    ["ClusterSecretFile"] = ClusterSecret,
                    ["PeerTls"] = new JsonObject
                    {
                        ["Certificate"] = Certificate,
                        ["Key"] = Key,
                        ["CertificateAuthority"] = Authority,
                    },
                },
                ["Logging"] = new JsonObject { ["Console"] = new JsonObject { ["FormatterName"] = "systemd" } },
                ["Kestrel"] = new JsonObject
                {
                    ["Certificates"] = new JsonObject
                    {
                        ["Default"] = new JsonObject { ["Path"] = Certificate, ["KeyPath"] = Key },
                    },
                },
            },
            members
        );

    /// <summary>Reads a file that the operator may have edited, with the same tolerance as a node.</summary>
    /// <exception cref="IOException">The file cannot be read, or its members are invalid.</exception>
    public static SettingsFile Read(string path)
    {
        try
        {
            JsonNode? root = JsonNode.Parse(
                File.ReadAllText(path),
                new JsonNodeOptions { PropertyNameCaseInsensitive = true },
                new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true }
            );
            return root?[SectionName]?[MembersName] is JsonArray { Count: > 0 } members
                ? new SettingsFile(root, [.. members.Select(ReadMember)])
                : throw new FormatException($"{SectionName}:Members is missing.");
        }
        catch (Exception exception)
            when (exception is JsonException or FormatException or InvalidOperationException or ArgumentException)
        {
            throw new IOException($"{path} is not a valid settings file: {exception.Message}", exception);
        }
    }

    /// <summary>Returns the same settings for a node that joins the running cluster.</summary>
    public SettingsFile WithJoining(Member member)
    {
        JsonNode root = _root.DeepClone();
        root[SectionName]!["Join"] = true;
        return new SettingsFile(root, [.. Members, member]);
    }

    /// <summary>Returns the content of the file for one of the members.</summary>
    public string TextFor(Member member)
    {
        JsonNode root = _root.DeepClone();
        JsonNode section = root[SectionName]!;
        section["NodeId"] = member.Id;
        section["Http"] = $"https://{member.Host.Wildcard}:{member.Port}";
        section["Peer"] = $"{member.Host.Wildcard}:{member.PeerPort}";
        section[MembersName] = new JsonArray([
            .. Members.Select(each => new JsonObject
            {
                ["Id"] = each.Id,
                ["Peer"] = each.Peer,
                ["Http"] = each.Http,
            }),
        ]);
        return root.ToJsonString(Indented);
    }

    private static Member ReadMember(JsonNode? member)
    {
        if (member?["Id"] is not { } id || member["Peer"] is not { } peerText || member["Http"] is not { } httpText)
            throw new FormatException("Each member needs Id, Peer and Http.");
        var peer = new Uri($"tcp://{peerText}");
        var http = new Uri($"{httpText}");
        return peer.Port > 0 && peer.Host == http.Host
            ? new Member(id.GetValue<int>(), HostName.Parse(peer.Host.Trim('[', ']')), http.Port, peer.Port)
            : throw new FormatException($"Peer and Http of member {id} must name the same host, each with a port.");
    }
}
