using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Tests.Support;

/// <summary>Encodes the bodies of the commands on access tokens and the audit log.</summary>
public static class AccessBodies
{
    public static AccessToken Token(string name, long? expiresAtMs = null) =>
        new()
        {
            Name = name,
            Roles = Roles.Enqueue | Roles.Work,
            Queues = "a*,b"u8.ToArray(),
            ExpiresAtMs = expiresAtMs,
            BearerHash = Hash(1),
            SessionHash = Hash(2),
            FaktoryHash = Hash(3),
        };

    public static AuditEntry Entry(string token, Roles role = Roles.Operate, string detail = "") =>
        new(token, role, "::1", "HTTP", "POST /v1/queues/a/purge", detail, "ok");

    public static byte[] Create(AccessToken token) =>
        Command.Encode((in MessagePackWriter writer) => CreateTokenCommand.Write(writer, token));

    public static byte[] Delete(string name, SecretChoice choice = SecretChoice.All) =>
        Command.Encode((in MessagePackWriter writer) => DeleteTokenCommand.Write(writer, Encoding.UTF8.GetBytes(name), choice));

    public static byte[] Used(ulong id) => Command.Encode((in MessagePackWriter writer) => TokenUsedCommand.Write(writer, id));

    public static byte[] Valid(ulong through, params ulong[] ids) => Command.Encode(new ValidTokensCommand(through, ids).Write);

    public static byte[] Audit(AuditEntry entry) =>
        Command.Encode((in MessagePackWriter writer) => AuditCommand.Write(writer, entry));

    private static byte[] Hash(byte value) => [.. Enumerable.Repeat(value, AccessToken.HashBytes)];
}
