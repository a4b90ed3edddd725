using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Messages;

/// <summary>An attribute that a client attaches to a message in addition to its body.</summary>
/// <param name="DataType">
/// <c>String</c>, <c>Number</c> or <c>Binary</c>, optionally followed by a dot and a custom suffix.
/// </param>
/// <param name="Text">The value of a string or number attribute.</param>
/// <param name="Bytes">The value of a binary attribute.</param>
internal sealed record MessageAttribute(string DataType, string? Text, byte[]? Bytes)
{
    private const byte TextMark = 1;
    private const byte BytesMark = 2;

    /// <summary>Gets the number of bytes that the attribute adds to the message size.</summary>
    public int Length => Encoding.UTF8.GetByteCount(DataType) + (Bytes?.Length ?? Encoding.UTF8.GetByteCount(Text!));

    public static MessageAttribute Read(string name, RequestFields fields)
    {
        if (!IsValidName(name))
            throw Invalid(
                $"The message attribute name '{MessageText.Sanitize(name[..Math.Min(name.Length, 256)])}' is invalid. A name has "
                    + "1 to 256 letters, digits, hyphens, underscores and single inner periods, and must not start with "
                    + "'AWS.' or 'Amazon.'."
            );
        if (fields.Text("DataType") is not { Length: > 0 and <= 256 } type)
            throw Invalid($"The message attribute '{name}' must contain a non-empty message attribute type.");
        string kind = type.Split('.')[0];
        if (kind is not ("String" or "Number" or "Binary") || !MessageText.IsValid(type))
            throw Invalid(
                $"The message attribute '{name}' has an invalid message attribute type, "
                    + $"the set of supported type prefixes is Binary, Number, and String."
            );
        string valueField = kind == "Binary" ? "BinaryValue" : "StringValue";
        string? value = fields.Text(valueField);
        if (value is null or "")
            throw Invalid(
                $"The message attribute '{name}' must contain a non-empty message attribute value for message "
                    + $"attribute type '{type}'."
            );
        fields.RejectUnknown(field => field == "DataType" || field == valueField);
        if (kind == "Number" && !IsNumber(value))
            throw Invalid($"The value of the message attribute '{name}' is not a number.");
        if (kind != "Binary")
            return MessageText.IsValid(value)
                ? new MessageAttribute(type, value, null)
                : throw Invalid($"The message attribute '{name}' has invalid characters.");
        byte[] bytes = new byte[value.Length];
        return Convert.TryFromBase64String(value, bytes, out int length)
            ? new MessageAttribute(type, null, bytes[..length])
            : throw Invalid($"The value of the message attribute '{name}' is not valid base64.");
    }

    public void Write(ReplyWriter reply)
    {
        if (Bytes is null)
            reply.Text("StringValue", Text!);
        else
            reply.Text("BinaryValue", Convert.ToBase64String(Bytes));
        reply.Text("DataType", DataType);
    }

    /// <summary>Writes the attribute in the format that is stored with a job.</summary>
    public void Write(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("type", DataType);
        if (Bytes is null)
            json.WriteString("value", Text);
        else
            json.WriteBase64String("base64", Bytes);
        json.WriteEndObject();
    }

    /// <summary>
    /// Reads the output of <see cref="Write(Utf8JsonWriter)"/>. Throws the usual JSON reader exceptions for any other input.
    /// </summary>
    public static MessageAttribute Read(JsonElement stored)
    {
        string type = TextOf(stored, "type");
        return stored.TryGetProperty("base64", out JsonElement bytes)
            ? new MessageAttribute(type, null, bytes.GetBytesFromBase64())
            : new MessageAttribute(type, TextOf(stored, "value"), null);
    }

    /// <summary>Returns the checksum that clients use to verify the attributes, or null if there are no attributes.</summary>
    public static string? ChecksumOf(IReadOnlyCollection<KeyValuePair<string, MessageAttribute>> attributes)
    {
        if (attributes.Count == 0)
            return null;
        using var data = new MemoryStream();
        foreach (
            (string name, MessageAttribute attribute) in attributes.OrderBy(
                static attribute => attribute.Key,
                StringComparer.Ordinal
            )
        )
        {
            Add(data, Encoding.UTF8.GetBytes(name));
            Add(data, Encoding.UTF8.GetBytes(attribute.DataType));
            data.WriteByte(attribute.Bytes is null ? TextMark : BytesMark);
            Add(data, attribute.Bytes ?? Encoding.UTF8.GetBytes(attribute.Text!));
        }

        return ChecksumOf(data.GetBuffer().AsSpan(0, (int)data.Length));
    }

    /// <summary>Returns the MD5 hash in hexadecimal. The protocol requires it; it is not used for security.</summary>
#pragma warning disable CA5351 // Clients compare it with their own MD5 hash.
    public static string ChecksumOf(ReadOnlySpan<byte> data) => Convert.ToHexStringLower(MD5.HashData(data));
#pragma warning restore CA5351

    private static bool IsValidName(string name) =>
        name.Length <= 256
        && name.Split('.').All(static part => part.Length > 0 && part.All(static c => char.IsLetterOrDigit(c) || c is '_' or '-'))
        && !name.StartsWith("AWS.", StringComparison.OrdinalIgnoreCase)
        && !name.StartsWith("Amazon.", StringComparison.OrdinalIgnoreCase);

    private static bool IsNumber(string text) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double number) && double.IsFinite(number);

    private static string TextOf(JsonElement stored, string name) =>
        stored.GetProperty(name).GetString() ?? throw new FormatException($"{name} is null.");

    private static void Add(MemoryStream data, ReadOnlySpan<byte> value)
    {
        Span<byte> length = stackalloc byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(length, value.Length);
        data.Write(length);
        data.Write(value);
    }

    private static SqsException Invalid(string message) => new(SqsError.Invalid(message));
}
