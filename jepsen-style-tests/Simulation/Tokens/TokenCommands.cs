using System.Text;
using RaftQueue.Jobs;
using RaftQueue.MessagePack;
using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>Encodes the commands on access tokens and the audit log.</summary>
internal static class TokenCommands
{
    public static byte[] Create(string name, long? expiresAtMs = null, Roles roles = Roles.Admin)
    {
        var token = new AccessToken
        {
            Name = name,
            Roles = roles,
            Queues = QueuePatterns.All.ToArray(),
            ExpiresAtMs = expiresAtMs,
            BearerHash = new byte[AccessToken.HashBytes],
            SessionHash = new byte[AccessToken.HashBytes],
            FaktoryHash = new byte[AccessToken.HashBytes],
        };
        return ClientCommands.Encode((in MessagePackWriter writer) => CreateTokenCommand.Write(writer, token));
    }

    public static byte[] Delete(string name, SecretChoice choice) =>
        ClientCommands.Encode(
            (in MessagePackWriter writer) => DeleteTokenCommand.Write(writer, Encoding.ASCII.GetBytes(name), choice)
        );

    /// <summary>Encodes the list of the secrets that are valid in a node's replica of the first shard.</summary>
    public static byte[] ValidOn(Node node) => ClientCommands.Encode(node.Parts.Applies[0].Store.ValidTokens.Write);

    public static byte[] Used(ulong id) =>
        ClientCommands.Encode((in MessagePackWriter writer) => TokenUsedCommand.Write(writer, id));

    public static byte[] Audit(string name)
    {
        var entry = new AuditEntry(name, Roles.Admin, "", "HTTP", "POST /v1/tokens", "", "ok");
        return ClientCommands.Encode((in MessagePackWriter writer) => AuditCommand.Write(writer, entry));
    }
}
