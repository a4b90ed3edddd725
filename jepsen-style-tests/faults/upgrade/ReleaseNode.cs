using RaftQueue.Harness;

namespace RaftQueue.Upgrade;

/// <summary>A node whose executable can be replaced between two starts.</summary>
internal sealed class ReleaseNode(string directory, int id, IReadOnlyList<NodeEndpoints> endpoints, int shards)
    : ProcessNode("", directory, id, endpoints, $"\"Shards\": {shards}, \"AdminToken\": \"{AdminToken}\",")
{
    public const string AdminToken = "the-admin-token-of-the-upgrade";

    public required string Program { get; set; }

    protected override IReadOnlyList<string> Command() => [Program, .. base.Command().Skip(1)];
}
