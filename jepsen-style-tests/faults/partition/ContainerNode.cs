using System.Globalization;
using System.Text.Json;
using RaftQueue.Harness;

namespace RaftQueue.Partition;

/// <summary>A node of docker-compose.cluster.yml. The script that created the container also removes it.</summary>
internal sealed class ContainerNode : ClusterNode
{
    private readonly string _container;
    private NodeEndpoints? _place;

    private ContainerNode(int id, string container, JsonElement details)
        : base(id, new Uri($"http://127.0.0.1:{HostPort(details)}"))
    {
        _container = container;
        JsonElement volume = details
            .GetProperty("Mounts")
            .EnumerateArray()
            .Single(mount => mount.GetProperty("Destination").ValueEquals("/var/lib/raftqueue"));
        DataDirectory = $"{volume.GetProperty("Source")}/data";
    }

    /// <summary>
    /// The container's address and network namespace, or null while it is not running. Both can change on every start.
    /// </summary>
    public override NodeEndpoints? Endpoints => _place;

    public override string DataDirectory { get; }

    public override string LogFile => Inspect(_container).GetProperty("LogPath").GetString()!;

    public override int ProcessId => Inspect(_container).GetProperty("State").GetProperty("Pid").GetInt32();

    public override bool IsRunning => _place is not null;

    /// <summary>Finds the container that Compose created for the node.</summary>
    public static ContainerNode Of(int id)
    {
        string project = Environment.GetEnvironmentVariable("COMPOSE_PROJECT_NAME")!;
        string container = Tool.Run(
            "docker",
            [
                "ps",
                "-aq",
                "--filter",
                $"label=com.docker.compose.project={project}",
                "--filter",
                $"label=com.docker.compose.service=node{id}",
            ]
        );
        return new ContainerNode(id, container, Inspect(container));
    }

    public override void Start()
    {
        Tool.Run("docker", ["start", _container]);
        JsonElement network = Inspect(_container).GetProperty("NetworkSettings");
        JsonElement raft = network
            .GetProperty("Networks")
            .EnumerateObject()
            .Single(one => one.Name.EndsWith("_raft", StringComparison.Ordinal))
            .Value;
        _place = new NodeEndpoints(
            raft.GetProperty("IPAddress").GetString()!,
            HttpPort: 8080,
            PeerPort: 9090,
            network.GetProperty("SandboxKey").GetString()
        );
    }

    /// <summary>
    /// Sends the signal with <c>docker kill</c>, because Docker would immediately restart a node that was killed in any other
    /// way.
    /// </summary>
    public override void Send(int signal) =>
        Tool.Run("docker", ["kill", "--signal", signal.ToString(CultureInfo.InvariantCulture), _container]);

    public override int WaitForExit()
    {
        int code = int.Parse(Tool.Run("docker", ["wait", _container]), CultureInfo.InvariantCulture);
        _place = null;
        return code;
    }

    public override void Dispose() { }

    private static JsonElement Inspect(string container) => JsonElement.Parse(Tool.Run("docker", ["inspect", container]))[0];

    private static JsonElement HostPort(JsonElement details) =>
        details.GetProperty("HostConfig").GetProperty("PortBindings").GetProperty("8080/tcp")[0].GetProperty("HostPort");
}
