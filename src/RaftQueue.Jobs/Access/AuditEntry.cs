using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// One use of the <c>operate</c> or <c>admin</c> role:
/// <c>[ id, at, token, role, address, protocol, action, detail, outcome ]</c>.
/// Each text has at most <see cref="MaxTextLength"/> printable ASCII characters.
/// </summary>
/// <param name="Token">The name of the caller's token.</param>
/// <param name="Role">The role that the action requires.</param>
/// <param name="Address">The client's IP address, or empty if it is unknown.</param>
/// <param name="Action">The request, such as <c>POST /v1/queues/email/purge</c>.</param>
/// <param name="Detail">What the request's body selected or set, or empty. It never contains a payload or a secret.</param>
/// <param name="Outcome"><c>ok</c>, or the error code of the response.</param>
public sealed record AuditEntry(
    string Token,
    Roles Role,
    string Address,
    string Protocol,
    string Action,
    string Detail,
    string Outcome
)
{
    public const int MaxTextLength = 512;

    private const int RequiredFields = 9;

    /// <summary>A number that increases with every entry. It is 0 in a command.</summary>
    public ulong Id { get; init; }

    /// <summary>The time at which the entry was recorded, in Unix milliseconds.</summary>
    public long AtMs { get; init; }

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Id);
        writer.WriteInt64(AtMs);
        writer.WriteString(Token);
        writer.WriteInt64((int)Role);
        foreach (string text in (ReadOnlySpan<string>)[Address, Protocol, Action, Detail, Outcome])
            writer.WriteString(text);
    }

    /// <summary>Returns null if the encoding is invalid or a value is out of range.</summary>
    public static AuditEntry? Read(scoped ref MessagePackReader reader) =>
        reader.TryReadRecordHeader(RequiredFields, out int rest)
        && reader.TryReadUInt64(out ulong id)
        && reader.TryReadInt64(out long atMs)
        && ReadText(ref reader) is { } token
        && reader.TryReadInt32(out int role)
        && (Roles)role is Roles.Operate or Roles.Admin or Roles.Backup
        && ReadText(ref reader) is { } address
        && ReadText(ref reader) is { } protocol
        && ReadText(ref reader) is { } action
        && ReadText(ref reader) is { } detail
        && ReadText(ref reader) is { } outcome
        && reader.TryEndRecord(rest)
            ? new AuditEntry(token, (Roles)role, address, protocol, action, detail, outcome) { Id = id, AtMs = atMs }
            : null;

    private static string? ReadText(scoped ref MessagePackReader reader) =>
        reader.TryReadString(out ReadOnlySpan<byte> text)
        && text.Length <= MaxTextLength
        && !text.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.ASCII.GetString(text)
            : null;
}
