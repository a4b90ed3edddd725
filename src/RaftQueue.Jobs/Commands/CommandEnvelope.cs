using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Commands;

/// <summary>
/// The first field of every client command: <c>[ key?, body?, previous?, caller?, claim?, usage? ]</c>, or nil if all are absent.
/// The idempotency key consists of two 16-byte hashes, one of the caller, path and key, and one of the request body.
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

    /// <summary>
    /// The encoded <see cref="CommandCaller"/>, or empty if the command is unrestricted.
    /// </summary>
    public ReadOnlySpan<byte> Caller;

    /// <summary>
    /// If set, the command takes effect only while this claim is the latest.
    /// </summary>
    public NameClaim Claim;

    /// <summary>The encoded <see cref="RemoteUsage"/>, or empty.</summary>
    public ReadOnlySpan<byte> RemoteUsage;

    public readonly bool HasKey => !ScopedKey.IsEmpty;

    /// <summary>Starts a command body, and writes this envelope as the first of its required fields.</summary>
    internal readonly RecordWriter WriteStart(in MessagePackWriter writer, int requiredFields)
    {
        RecordWriter command = writer.WriteRecordHeader(requiredFields);
        Write(writer);
        return command;
    }

    /// <summary>Returns a copy of a well-formed command body with an encoded <see cref="CommandCaller"/>.</summary>
    public static byte[] WithCaller(ReadOnlySpan<byte> body, ReadOnlySpan<byte> caller) => With(body, new() { Caller = caller });

    /// <summary>Returns a copy of a well-formed command body with a claim.</summary>
    public static byte[] WithClaim(ReadOnlySpan<byte> body, NameClaim claim) => With(body, new() { Claim = claim });

    /// <summary>Returns a copy of a well-formed command body with an encoded <see cref="RemoteUsage"/>.</summary>
    public static byte[] WithRemoteUsage(ReadOnlySpan<byte> body, ReadOnlySpan<byte> usage) =>
        With(body, new() { RemoteUsage = usage });

    private static byte[] With(ReadOnlySpan<byte> body, CommandEnvelope added)
    {
        var reader = new MessagePackReader(body);
        bool hasHeader = reader.TryReadRecordHeader(1, out _);
        int start = reader.Position;
        Invariant.That(hasHeader & TryRead(ref reader, out CommandEnvelope envelope), "a locally encoded command can be read");
        using var head = new PooledBuffer(256);
        head.Write(body[..start]);
        (
            envelope with
            {
                Caller = added.Caller.IsEmpty ? envelope.Caller : added.Caller,
                Claim = added.Claim.IsNone ? envelope.Claim : added.Claim,
                RemoteUsage = added.RemoteUsage.IsEmpty ? envelope.RemoteUsage : added.RemoteUsage,
            }
        ).Write(new MessagePackWriter(head));
        byte[] copy = GC.AllocateUninitializedArray<byte>(head.Length + reader.Remaining);
        head.WrittenSpan.CopyTo(copy);
        body[reader.Position..].CopyTo(copy.AsSpan(head.Length));
        return copy;
    }

    private readonly void Write(in MessagePackWriter writer)
    {
        RecordWriter record = writer.WriteRecordHeaderOrNil();
        if (record.BeginOptional(HasKey))
            writer.WriteBinary(ScopedKey);
        if (record.BeginOptional(HasKey))
            writer.WriteBinary(BodyHash);
        if (record.BeginOptional(HasKey && PreviousMessage is not null))
            writer.WriteUInt64(PreviousMessage.GetValueOrDefault());
        if (record.BeginOptional(!Caller.IsEmpty))
            writer.WriteRaw(Caller);
        if (record.BeginOptional(!Claim.IsNone))
            writer.WriteUInt64(Claim.Value);
        if (record.BeginOptional(!RemoteUsage.IsEmpty))
            writer.WriteRaw(RemoteUsage);
    }

    /// <summary>
    /// Reads the record header and the envelope of a command body, leaving <paramref name="reader"/> at the next field. See
    /// <see cref="MessagePackReader.TryReadRecordHeader"/>.
    /// </summary>
    internal static bool TryBegin(
        ReadOnlySpan<byte> body,
        int requiredFields,
        out MessagePackReader reader,
        out int rest,
        out CommandEnvelope envelope
    )
    {
        reader = new MessagePackReader(body);
        envelope = default;
        return reader.TryReadRecordHeader(requiredFields, out rest) && TryRead(ref reader, out envelope);
    }

    /// <summary>
    /// Reads only the envelope at the start of a command body, which holds the hashes of the idempotency key and of the request,
    /// if there is a key.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out CommandEnvelope envelope)
    {
        var reader = new MessagePackReader(body);
        envelope = default;
        return reader.TryReadRecordHeader(1, out _) && TryRead(ref reader, out envelope);
    }

    private static bool TryRead(scoped ref MessagePackReader reader, out CommandEnvelope envelope)
    {
        envelope = default;
        if (reader.TryReadNil())
            return true;
        return reader.TryReadRecordHeader(0, out int rest)
            && (reader.TryReadAbsent(ref rest) || TryReadHash(ref reader, out envelope.ScopedKey))
            && (reader.TryReadAbsent(ref rest) || TryReadHash(ref reader, out envelope.BodyHash))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadUInt64OrNil(out envelope.PreviousMessage))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out envelope.Caller))
            && (reader.TryReadAbsent(ref rest) || TryReadClaim(ref reader, out envelope.Claim))
            && (reader.TryReadAbsent(ref rest) || reader.TryReadRaw(out envelope.RemoteUsage))
            && envelope.BodyHash.Length == envelope.ScopedKey.Length
            && (envelope.HasKey || envelope.PreviousMessage is null)
            && reader.TryEndRecord(rest);
    }

    private static bool TryReadClaim(scoped ref MessagePackReader reader, out NameClaim claim)
    {
        bool isRead = reader.TryReadUInt64(out ulong value);
        claim = new NameClaim(value);
        return isRead;
    }

    internal static bool TryReadHash(scoped ref MessagePackReader reader, out ReadOnlySpan<byte> hash) =>
        reader.TryReadBinary(out hash) && hash.Length == HashBytes;
}
