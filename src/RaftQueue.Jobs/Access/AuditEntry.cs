using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// A privileged or denied request, or a restore:
/// <c>[ id, at, token, role, address, protocol, action, detail, outcome, kind?, count? ]</c>.
/// Each text has at most <see cref="MaxTextLength"/> printable ASCII characters.
/// </summary>
/// <param name="Token">The name of the caller's token, or empty if it had no valid one.</param>
/// <param name="Role">The role that the action requires, or <see cref="Roles.None"/> if any token suffices.</param>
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

    /// <summary>
    /// The class of similar entries, such as all denied purges. A client cannot invent kinds, so a flood has only a few of them.
    /// </summary>
    public string Kind { get; init; } = "";

    /// <summary>The number of requests that the entry stands for.</summary>
    public long Count { get; init; } = 1;

    public void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(Id);
        writer.WriteInt64(AtMs);
        writer.WriteString(Token);
        writer.WriteInt64((int)Role);
        foreach (string text in (ReadOnlySpan<string>)[Address, Protocol, Action, Detail, Outcome])
            writer.WriteString(text);
        if (record.BeginOptional(Kind.Length > 0))
            writer.WriteString(Kind);
        if (record.BeginOptional(Count != 1))
            writer.WriteInt64(Count);
    }

    /// <summary>Returns null if the encoding is invalid or a value is out of range.</summary>
    public static AuditEntry? Read(scoped ref MessagePackReader reader) =>
        reader.TryReadRecordHeader(RequiredFields, out int rest)
        && reader.TryReadUInt64(out ulong id)
        && reader.TryReadInt64(out long atMs)
        && ReadText(ref reader) is { } token
        && reader.TryReadInt32(out int role)
        && (role & ~(int)Roles.Any) == 0
        && int.PopCount(role) <= 1
        && ReadText(ref reader) is { } address
        && ReadText(ref reader) is { } protocol
        && ReadText(ref reader) is { } action
        && ReadText(ref reader) is { } detail
        && ReadText(ref reader) is { } outcome
        && (reader.TryReadAbsent(ref rest) ? "" : ReadText(ref reader)) is { } kind
        && (reader.TryReadAbsent(ref rest) ? 1 : ReadCount(ref reader)) is > 0 and var count
        && reader.TryEndRecord(rest)
            ? new AuditEntry(token, (Roles)role, address, protocol, action, detail, outcome)
            {
                Id = id,
                AtMs = atMs,
                Kind = kind,
                Count = count,
            }
            : null;

    private static long ReadCount(scoped ref MessagePackReader reader) => reader.TryReadInt64(out long count) ? count : 0;

    private static string? ReadText(scoped ref MessagePackReader reader) =>
        reader.TryReadString(out ReadOnlySpan<byte> text)
        && text.Length <= MaxTextLength
        && !text.ContainsAnyExceptInRange((byte)' ', (byte)'~')
            ? Encoding.ASCII.GetString(text)
            : null;
}
