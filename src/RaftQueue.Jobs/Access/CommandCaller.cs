using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The access token on whose behalf a command runs: <c>[ tokenId, queues, owner?, keepsHeaders? ]</c>. The command carries the
/// token's queue patterns, so that every shard can authorize it although only the first shard stores tokens.
/// </summary>
public ref struct CommandCaller
{
    private const int RequiredFields = 2;

    /// <summary>See <see cref="AccessToken.Id"/>. It is 0 for a user of a client without an access token.</summary>
    public ulong TokenId;

    /// <summary>The encoded <see cref="QueuePatterns"/>.</summary>
    public ReadOnlySpan<byte> Queues;

    /// <summary>The number to store with the jobs that the command enqueues, so that the caller can read them, or 0.</summary>
    public ulong Owner;

    /// <summary>
    /// Whether the caller cannot see a queue's default headers. A change of the settings then keeps them unless it names them.
    /// </summary>
    public bool KeepsHeaders;

    public readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeader(RequiredFields);
        writer.WriteUInt64(TokenId);
        writer.WriteString(Queues);
        if (record.BeginOptional(Owner != 0))
            writer.WriteUInt64(Owner);
        if (record.BeginOptional(KeepsHeaders))
            writer.WriteBool(true);
    }

    /// <summary>Reads only the <see cref="TokenId"/>. Returns 0 if there is no caller.</summary>
    internal static ulong TokenIdOf(ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        return reader.TryReadRecordHeader(RequiredFields, out _) && reader.TryReadUInt64(out ulong id) ? id : 0;
    }

    public static bool TryRead(ReadOnlySpan<byte> encoded, out CommandCaller caller)
    {
        caller = default;
        var reader = new MessagePackReader(encoded);
        return reader.TryReadRecordHeader(RequiredFields, out int rest)
            && reader.TryReadUInt64(out caller.TokenId)
            && reader.TryReadString(out caller.Queues)
            && QueuePatterns.IsValid(caller.Queues)
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64(out caller.Owner))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadBool(out caller.KeepsHeaders))
            && reader.TryEndRecord(rest);
    }
}
