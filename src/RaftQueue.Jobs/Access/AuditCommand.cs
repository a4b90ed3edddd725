using System.Diagnostics.CodeAnalysis;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>Appends an <see cref="AuditEntry"/> to the audit log: <c>[ envelope, entry ]</c>.</summary>
public static class AuditCommand
{
    private const int RequiredFields = 2;

    public static void Write(in MessagePackWriter writer, AuditEntry entry)
    {
        ArgumentNullException.ThrowIfNull(entry);
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        entry.Write(writer);
    }

    public static bool TryRead(ReadOnlySpan<byte> body, [NotNullWhen(true)] out AuditEntry? entry)
    {
        entry = null;
        return CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
            && (entry = AuditEntry.Read(ref reader)) is not null
            && reader.TryEndRecord(rest);
    }
}
