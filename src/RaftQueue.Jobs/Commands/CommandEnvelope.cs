using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// The first value in the body of every client command: nil, or the idempotency key as two 16-byte hashes, one of the caller,
/// path and key, and one of the request body.
/// </summary>
public ref struct CommandEnvelope
{
    public const int HashBytes = 16;

    /// <summary>The hash of the caller, path and key, or empty if the request has no key.</summary>
    public ReadOnlySpan<byte> ScopedKey;
    public ReadOnlySpan<byte> BodyHash;

    /// <summary>
    /// In a message between shards, the number of the sender's previous unconfirmed message to the same shard, or 0 if there is
    /// none. Null in all other commands.
    /// </summary>
    public ulong? PreviousMessage;

    public readonly bool HasKey => !ScopedKey.IsEmpty;

    /// <summary>Starts a command body with the given number of fields, and writes this envelope as its first field.</summary>
    internal readonly void WriteStart(in MessagePackWriter writer, int fields)
    {
        writer.WriteArrayHeader(fields);
        if (!HasKey)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteArrayHeader(PreviousMessage is null ? 2 : 3);
        writer.WriteBinary(ScopedKey);
        writer.WriteBinary(BodyHash);
        if (PreviousMessage is { } previous)
            writer.WriteUInt64(previous);
    }

    /// <summary>
    /// Reads the array header and the envelope of a command body, leaving <paramref name="reader"/> at the next field. Returns
    /// false if the body does not have the given number of fields.
    /// </summary>
    internal static bool TryReadStart(
        ReadOnlySpan<byte> body,
        int fields,
        out MessagePackReader reader,
        out CommandEnvelope envelope
    )
    {
        reader = new MessagePackReader(body);
        envelope = default;
        return reader.TryReadArray(fields) && TryRead(ref reader, out envelope);
    }

    /// <summary>
    /// Reads only the envelope at the start of a command body, which holds the hashes of the idempotency key and of the request,
    /// if there is a key.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out CommandEnvelope envelope)
    {
        var reader = new MessagePackReader(body);
        envelope = default;
        return reader.TryReadArrayHeader(out _) && TryRead(ref reader, out envelope);
    }

    private static bool TryRead(scoped ref MessagePackReader reader, out CommandEnvelope envelope)
    {
        envelope = default;
        if (reader.TryReadNil())
            return true;
        bool hasHashes =
            reader.TryReadArrayHeader(out int fields)
            && reader.TryReadBinary(out envelope.ScopedKey)
            && envelope.ScopedKey.Length == HashBytes
            && reader.TryReadBinary(out envelope.BodyHash)
            && envelope.BodyHash.Length == HashBytes;
        if (!hasHashes || fields == 2)
            return hasHashes;
        if (fields != 3 || !reader.TryReadUInt64(out ulong previous))
            return false;
        envelope.PreviousMessage = previous;
        return true;
    }
}
