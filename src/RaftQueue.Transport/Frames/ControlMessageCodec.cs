using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A message that <see cref="ControlMessageCodec"/> can encode. The order of its fields is part of the format.</summary>
internal interface IControlMessage<TSelf>
    where TSelf : IControlMessage<TSelf>
{
    /// <summary>Gets the number of fields that every release writes. It is frozen; a new field must be optional.</summary>
    static abstract int FieldCount { get; }

    /// <summary>Gets the number of fields that follow the required ones and that an earlier release may omit.</summary>
    static virtual int OptionalFieldCount => 0;

    /// <summary>Reads the required fields. The optional fields of the result have their defaults.</summary>
    static abstract TSelf ReadFields(ref MessagePackReader reader);

    /// <summary>Returns the message with one more optional field. <paramref name="position"/> is 0 for the first one.</summary>
    static virtual TSelf ReadOptionalField(TSelf message, int position, ref MessagePackReader reader) =>
        throw new InvariantViolationException("A message that declares optional fields must read them.");

    /// <summary>Writes all fields, including the optional ones.</summary>
    void WriteFields(ref MessagePackWriter writer);

    /// <summary>
    /// Returns whether the field values are within their bounds. The codec has already checked their presence and types.
    /// </summary>
    bool IsValid();
}

/// <summary>
/// Encodes handshake, goodbye and checkpoint transfer messages as MessagePack arrays of their fields. Later releases may append
/// optional fields, which earlier releases skip and omit. It does not use the package's serializer, which generates code at run
/// time.
/// </summary>
internal static class ControlMessageCodec
{
    public static void Encode<T>(T message, IBufferWriter<byte> output)
        where T : IControlMessage<T>
    {
        var writer = new MessagePackWriter();
        try
        {
            writer.WriteMessage(message);
            writer.WriteTo(output);
        }
        finally
        {
            writer.Dispose();
        }
    }

    /// <summary>
    /// Decodes a message. Returns false unless the input is exactly one array that starts with the message's required fields,
    /// with the right types and within their bounds.
    /// </summary>
    public static bool TryDecode<T>(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out T? message)
        where T : class, IControlMessage<T>
    {
        var reader = new MessagePackReader(bytes);
        try
        {
            message = reader.ReadMessage<T>();
            return reader.End && message.IsValid();
        }
        catch (Exception exception)
            when (exception
                    is MessagePackSerializationException
                        or EndOfStreamException
                        or OverflowException
                        or ArgumentOutOfRangeException
            )
        {
            // The reader reports a wrong type, truncated input, and numbers or lengths that are too large with these exceptions.
            message = null;
            return false;
        }
        finally
        {
            reader.Dispose();
        }
    }

    public static void WriteMessage<T>(this ref MessagePackWriter writer, T message)
        where T : IControlMessage<T>
    {
        writer.WriteArrayHeader(T.FieldCount + T.OptionalFieldCount);
        message.WriteFields(ref writer);
    }

    public static T ReadMessage<T>(this ref MessagePackReader reader)
        where T : IControlMessage<T>
    {
        int fields = reader.ReadCount(min: T.FieldCount);
        T message = T.ReadFields(ref reader);
        int optional = Math.Min(fields - T.FieldCount, T.OptionalFieldCount);
        for (int position = 0; position < optional; position++)
            message = T.ReadOptionalField(message, position, ref reader);
        reader.SkipFields(fields - T.FieldCount - optional);
        return message;
    }

    /// <summary>Skips the fields that a newer release appended to an array.</summary>
    public static void SkipFields(this ref MessagePackReader reader, int count)
    {
        for (int i = 0; i < count; i++)
            reader.Skip();
    }

    /// <summary>Reads an array header. The bounds also limit how much memory a peer can make the caller allocate.</summary>
    public static int ReadCount(this ref MessagePackReader reader, int min = 0, int max = int.MaxValue) =>
        reader.ReadArrayHeader() is var count && count >= min && count <= max
            ? count
            : throw new MessagePackSerializationException("the array is too short or too long");

    /// <summary>Writes flags as a binary value with one byte per flag.</summary>
    public static void WriteFlags(this ref MessagePackWriter writer, IReadOnlyList<bool> flags) =>
        writer.WriteBinary(flags.Select(static flag => flag ? (byte)1 : (byte)0).ToArray());

    public static bool[] ReadFlags(this ref MessagePackReader reader) =>
        Array.ConvertAll(reader.ReadBinary(), static value => value == 1);

    /// <summary>Strings from peers may be logged, so they must be bounded, valid UTF-8, and free of control characters.</summary>
    public static string ReadText(this ref MessagePackReader reader)
    {
        if (
            reader.ReadStringHeader() is <= Handshake.MaxTextBytes and int length
            && reader.ReadRaw(length) is var utf8
            && Utf8.IsValid(utf8)
        )
        {
            string text = Encoding.UTF8.GetString(utf8);
            if (!text.Any(char.IsControl))
                return text;
        }

        throw new MessagePackSerializationException("the string is too long, is not UTF-8 or contains control characters");
    }
}
