using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Sets a quota in the first shard: <c>[ envelope, quota ]</c>. A <see cref="Quota"/> without bounds deletes the quota with its
/// pattern. The result is <c>[ created, quota ]</c>.
/// </summary>
public static class PutQuotaCommand
{
    private const int RequiredFields = 2;

    public static void Write(in MessagePackWriter writer, Quota quota)
    {
        default(CommandEnvelope).WriteStart(writer, RequiredFields);
        quota.Write(writer);
    }

    /// <summary>Returns null if the command is malformed.</summary>
    public static Quota? Read(ReadOnlySpan<byte> body) =>
        CommandEnvelope.TryBegin(body, RequiredFields, out MessagePackReader reader, out int rest, out _)
        && Quota.Read(ref reader) is { } quota
        && reader.TryEndRecord(rest)
            ? quota
            : null;
}
