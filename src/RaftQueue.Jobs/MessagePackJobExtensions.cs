using System.Runtime.CompilerServices;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// Reads and writes the values in commands, views and pages. An absent value is encoded as nil and read as null or an empty span.
/// The read methods also return false for a value that is out of range.
/// </summary>
internal static class MessagePackJobExtensions
{
    private const int RequiredRetryFields = 4;

    public static void WriteStringOrNil(this in MessagePackWriter writer, ReadOnlySpan<byte> utf8)
    {
        if (utf8.IsEmpty)
            writer.WriteNil();
        else
            writer.WriteString(utf8);
    }

    public static void WriteBinaryOrNil(this in MessagePackWriter writer, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty)
            writer.WriteNil();
        else
            writer.WriteBinary(bytes);
    }

    public static void WriteInt64OrNil(this in MessagePackWriter writer, long? value)
    {
        if (value is { } given)
            writer.WriteInt64(given);
        else
            writer.WriteNil();
    }

    public static void WriteRawOrNil(this in MessagePackWriter writer, ReadOnlySpan<byte> encoded)
    {
        if (encoded.IsEmpty)
            writer.WriteNil();
        else
            writer.WriteRaw(encoded);
    }

    /// <summary>
    /// Writes two values: the kind, and the bytes, which are nil if the kind is null or <see cref="PayloadKind.None"/>.
    /// </summary>
    public static void WritePayloadOrNil(this in MessagePackWriter writer, PayloadKind? kind, ReadOnlySpan<byte> payload)
    {
        writer.WriteInt64OrNil((long?)kind);
        if (kind is null or PayloadKind.None)
            writer.WriteNil();
        else
            writer.WriteBinary(payload);
    }

    /// <summary>Writes <c>[ backoff, baseMs, maxMs, jitterPpm ]</c>, or nil.</summary>
    public static void WriteRetryOrNil(this in MessagePackWriter writer, RetryPolicy? policy)
    {
        if (policy is not { } retry)
        {
            writer.WriteNil();
            return;
        }

        writer.WriteRecordHeader(RequiredRetryFields);
        writer.WriteInt64((byte)retry.Backoff);
        writer.WriteInt64(retry.BaseMs);
        writer.WriteInt64(retry.MaxMs);
        writer.WriteInt64(retry.JitterPpm);
    }

    /// <summary>Returns false for a value that the enum does not define.</summary>
    public static bool TryReadEnum<T>(this scoped ref MessagePackReader reader, out T value)
        where T : struct, Enum
    {
        value = default;
        if (!reader.TryReadInt32(out int number) || number is < 0 or > byte.MaxValue)
            return false;
        value = Unsafe.BitCast<byte, T>((byte)number);
        return Enum.IsDefined(value);
    }

    /// <summary>Earlier cluster versions skip this field, so a malformed value does not invalidate the command.</summary>
    public static bool TryReadMessageChoice(this scoped ref MessagePackReader reader, out MessageChoice choice)
    {
        bool isRead = reader.TryReadRaw(out ReadOnlySpan<byte> encoded);
        var value = new MessagePackReader(encoded);
        choice = value.TryReadEnum(out MessageChoice given) ? given : MessageChoice.None;
        return isRead;
    }

    public static bool TryReadInt32OrNil(this scoped ref MessagePackReader reader, int min, int max, out int? value)
    {
        value = null;
        if (reader.TryReadNil())
            return true;
        if (!reader.TryReadInt32(out int read) || read < min || read > max)
            return false;
        value = read;
        return true;
    }

    public static bool TryReadDuration(this scoped ref MessagePackReader reader, out long milliseconds) =>
        reader.TryReadInt64(out milliseconds) && milliseconds is >= 0 and <= JobLimits.MaxDurationMs;

    public static bool TryReadDurationOrNil(this scoped ref MessagePackReader reader, out long? milliseconds) =>
        reader.TryReadInt64OrNil(out milliseconds) && milliseconds is null or (>= 0 and <= JobLimits.MaxDurationMs);

    public static bool TryReadTimeOrNil(this scoped ref MessagePackReader reader, out long? time) =>
        reader.TryReadInt64OrNil(out time) && time is null or <= JobLimits.MaxTimeMs;

    public static bool TryReadStringOrNil(this scoped ref MessagePackReader reader, int maxBytes, out ReadOnlySpan<byte> utf8) =>
        reader.TryReadStringOrNil(out utf8) && utf8.Length <= maxBytes;

    public static bool TryReadBinaryOrNil(this scoped ref MessagePackReader reader, int maxBytes, out ReadOnlySpan<byte> bytes) =>
        reader.TryReadBinaryOrNil(out bytes) && bytes.Length <= maxBytes;

    public static bool TryReadQueueName(this scoped ref MessagePackReader reader, out ReadOnlySpan<byte> name) =>
        reader.TryReadString(out name) && QueueName.IsValid(name);

    public static bool TryReadPayloadOrNil(
        this scoped ref MessagePackReader reader,
        out PayloadKind? kind,
        out ReadOnlySpan<byte> payload
    )
    {
        payload = default;
        kind = null;
        if (!reader.TryReadNil())
        {
            if (!reader.TryReadEnum(out PayloadKind given))
                return false;
            kind = given;
        }

        if (kind is null or PayloadKind.None)
            return reader.TryReadNil();
        return reader.TryReadBinary(out payload) && payload.Length <= JobLimits.MaxPayloadBytes;
    }

    public static bool TryReadRetryOrNil(this scoped ref MessagePackReader reader, out RetryPolicy? policy)
    {
        policy = null;
        if (reader.TryReadNil())
            return true;
        if (!reader.TryReadRecordHeader(RequiredRetryFields, out int rest) || !reader.TryReadEnum(out BackoffKind backoff))
            return false;
        if (!reader.TryReadDuration(out long baseMs) || !reader.TryReadDuration(out long maxMs))
            return false;
        if (!reader.TryReadInt32(out int jitterPpm) || jitterPpm is < 0 or > RetryPolicy.MaxJitterPpm)
            return false;
        policy = new RetryPolicy(backoff, baseMs, maxMs, jitterPpm);
        return reader.TryEndRecord(rest);
    }

    public static bool TryReadRawOrNil(this scoped ref MessagePackReader reader, out ReadOnlySpan<byte> encoded)
    {
        encoded = default;
        return reader.TryReadNil() || reader.TryReadRaw(out encoded);
    }

    /// <summary>
    /// Reads an optional field that is set only if its value is <c>true</c>. Any other value is skipped, as it is by a release
    /// that does not know the field.
    /// </summary>
    public static bool TryReadOptionalFlag(this scoped ref MessagePackReader reader, ref int rest, out bool isSet)
    {
        isSet = false;
        if (reader.TryReadAbsent(ref rest))
            return true;
        if (!reader.TryReadRaw(out ReadOnlySpan<byte> encoded))
            return false;
        isSet = new MessagePackReader(encoded).TryReadBool(out bool value) && value;
        return true;
    }
}
