using System.Net.NetworkInformation;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using RaftQueue.Commands;
using RaftQueue.Output;
using RaftQueue.Primitives;

namespace RaftQueue.Dev;

/// <summary>
/// The directory of a local cluster. dev.json records the options that it was created with. For each node, nodeN.json is the
/// settings file, nodeN the data directory, and nodeN.log the output. The addresses cannot change later, because the members are
/// stored in the cluster's log.
/// </summary>
internal sealed record DevFiles(int Nodes, int Port, int PeerPort, string Directory = "")
{
    private const int PeerPortOffset = 1000;
    private const int SuggestedPortOffset = 100;
    private static readonly JsonSerializerOptions Indented = new() { WriteIndented = true };

    /// <summary>
    /// Gets the port on which node 1 serves Faktory clients (the other nodes use the following ports), or null if Faktory support
    /// is disabled. The port applies only to this run and is not saved.
    /// </summary>
    public int? FaktoryPort { get; private init; }

    public string ConfigFile(int node) => Path.Combine(Directory, $"node{node}.json");

    public string LogFile(int node) => Path.Combine(Directory, $"node{node}.log");

    public Uri Http(int node) => new($"http://127.0.0.1:{Port + node - 1}");

    /// <summary>Returns the address at which a node serves Faktory clients, or null if disabled.</summary>
    public string? Faktory(int node) => FaktoryPort is { } first ? $"127.0.0.1:{first + node - 1}" : null;

    public string[] ServeArguments(int node) =>
        Faktory(node) is { } faktory
            ? ["--config", ConfigFile(node), $"--RaftQueue:Faktory={faktory}"]
            : ["--config", ConfigFile(node)];

    /// <summary>
    /// Opens the directory of an earlier run, or creates a new one. For an existing directory, a null node count or port keeps
    /// the saved value.
    /// </summary>
    /// <param name="nodes">The number of nodes. The default is 3.</param>
    /// <param name="port">The first HTTP port. The default is 8001.</param>
    /// <param name="peerPort">The first peer port. The default is <paramref name="port"/> plus 1,000.</param>
    /// <param name="faktoryPort">The first port for Faktory clients, or null to disable them.</param>
    /// <exception cref="UsageException">The directory was created with different values.</exception>
    /// <exception cref="IOException">A port is in use. Nothing was written.</exception>
    public static DevFiles Open(string directory, int? nodes, int? port, int? peerPort, int? faktoryPort)
    {
        directory = Path.GetFullPath(directory);
        string file = Path.Combine(directory, "dev.json");
        if (File.Exists(file))
        {
            DevFiles before = Read(directory, file) with { FaktoryPort = faktoryPort };
            RequireSame("--nodes", nodes, before.Nodes, directory);
            RequireSame("--port", port, before.Port, directory);
            RequireSame("--peer-port", peerPort, before.PeerPort, directory);
            before.CheckPorts($" --data {directory}-2");
            return before;
        }

        var files = new DevFiles(nodes ?? 3, port ?? 8001, peerPort ?? (port ?? 8001) + PeerPortOffset, directory)
        {
            FaktoryPort = faktoryPort,
        };
        files.CheckPorts("");
        System.IO.Directory.CreateDirectory(directory);
        using (FileStream ignore = PrivateFile.Create(Path.Combine(directory, ".gitignore")))
            ignore.Write("*\n"u8);
        string secret = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32));
        for (int node = 1; node <= files.Nodes; node++)
            files.WriteConfig(node, secret);
        Write(
            file,
            new JsonObject
            {
                ["nodes"] = files.Nodes,
                ["port"] = files.Port,
                ["peerPort"] = files.PeerPort,
            }
        );
        return files;
    }

    private static DevFiles Read(string directory, string file)
    {
        try
        {
            return JsonSerializer.Deserialize(File.ReadAllBytes(file), DevFilesJson.Default.DevFiles)! with
            {
                Directory = directory,
            };
        }
        catch (JsonException exception)
        {
            throw new UsageException($"{file} is not a valid 'raftqueue dev' file: {exception.Message}");
        }
    }

    private static void RequireSame(string option, int? requested, int before, string directory)
    {
        if (requested is not null && requested != before)
        {
            throw new UsageException(
                $"{option} is {requested}, but the cluster in {directory} was created with {before}; omit the option, "
                    + $"or use a different --data directory."
            );
        }
    }

    /// <summary>
    /// Throws if any port that the nodes need is in use. Without this check, each node would print its own long error, and a
    /// cluster that is already running on these ports would be mistaken for this one.
    /// </summary>
    private void CheckPorts(string otherData)
    {
        HashSet<int> taken =
        [
            .. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Select(listener => listener.Port),
        ];
        foreach (int port in Enumerable.Range(FaktoryPort ?? 0, FaktoryPort is null ? 0 : Nodes).Where(taken.Contains))
            throw new IOException(
                $"port {port} is in use, perhaps by Faktory itself; nothing was started. "
                    + $"Try --faktory {port + SuggestedPortOffset}"
            );
        foreach (int port in Enumerable.Range(Port, Nodes).Concat(Enumerable.Range(PeerPort, Nodes)).Where(taken.Contains))
        {
            throw new IOException(
                $"port {port} is in use, perhaps by another 'raftqueue dev'; nothing was started. "
                    + $"Try --port {Port + SuggestedPortOffset}{otherData}"
            );
        }
    }

    private void WriteConfig(int node, string secret) =>
        Write(
            ConfigFile(node),
            new JsonObject
            {
                ["RaftQueue"] = new JsonObject
                {
                    ["ClusterId"] = "dev",
                    ["NodeId"] = node,
                    ["DataDirectory"] = Path.Combine(Directory, $"node{node}"),
                    ["Http"] = HttpText(node),
                    ["Peer"] = Peer(node),
                    ["ClusterSecret"] = secret,
                    ["Members"] = Enumerable
                        .Range(1, Nodes)
                        .ToJsonArray(member => new JsonObject
                        {
                            ["Id"] = member,
                            ["Peer"] = Peer(member),
                            ["Http"] = HttpText(member),
                        }),
                },
            }
        );

    private string HttpText(int node) => Http(node).GetLeftPart(UriPartial.Authority);

    private string Peer(int node) => $"127.0.0.1:{PeerPort + node - 1}";

    /// <summary>Writes a JSON file that only its owner can read.</summary>
    private static void Write(string file, JsonObject content)
    {
        using var writer = new StreamWriter(PrivateFile.Create(file));
        writer.WriteLine(content.ToJsonString(Indented));
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(DevFiles))]
internal sealed partial class DevFilesJson : JsonSerializerContext;
