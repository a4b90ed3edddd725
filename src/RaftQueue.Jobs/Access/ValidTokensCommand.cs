using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Informs a shard of the secrets that the first shard has deleted: <c>[ envelope, through, [ id, … ] ]</c>. Every id up to
/// <c>through</c> that is not listed is revoked. The ids are in increasing order, and a list with a higher <c>through</c> is
/// newer.
/// </summary>
public sealed record ValidTokensCommand(ulong Through, IReadOnlyList<ulong> Ids)
{
    private const int RequiredFields = 3;

    public void Write(in MessagePackWriter writer)
    {
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        writer.WriteUInt64(Through);
        writer.WriteArrayHeader(Ids.Count);
        foreach (ulong id in Ids)
            writer.WriteUInt64(id);
    }

    /// <summary>Returns null if the command is malformed.</summary>
    public static ValidTokensCommand? Read(ReadOnlySpan<byte> body)
    {
        if (!CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _))
            return null;
        if (!reader.TryReadUInt64(out ulong through) || !reader.TryReadArrayHeader(out int count) || count > JobLimits.MaxSecrets)
            return null;
        ulong[] ids = new ulong[count];
        for (int i = 0; i < count; i++)
        {
            if (!reader.TryReadUInt64(out ids[i]) || (i > 0 && ids[i] <= ids[i - 1]))
                return null;
        }

        return reader.TryEndRecord(rest) ? new ValidTokensCommand(through, ids) : null;
    }
}
