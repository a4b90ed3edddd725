using System.Buffers;
using System.Text.Json;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.State;

/// <summary>Writes JSON so that texts that differ only in whitespace and string escapes have the same bytes.</summary>
internal readonly struct CanonicalJson(PointerResolver strings, PooledBuffer output)
{
    private static readonly SearchValues<byte> Escaped = SearchValues.Create([
        .. Enumerable.Range(0, 0x20).Select(static value => (byte)value),
        (byte)'"',
        (byte)'\\',
    ]);

    /// <summary>Returns whether two JSON texts have the same canonical form.</summary>
    public static bool AreEqual(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
    {
        using var buffer = new PooledBuffer();
        var canonical = new CanonicalJson(new PointerResolver(), buffer);
        if (!canonical.TryAppend(one))
            return false;
        int length = buffer.Length;
        return canonical.TryAppend(other) && buffer.WrittenSpan[..length].SequenceEqual(buffer.WrittenSpan[length..]);
    }

    /// <summary>Appends a value. Returns false, and appends nothing, if it is missing or contains invalid Unicode.</summary>
    public bool TryAppend(ReadOnlySpan<byte> json)
    {
        int start = output.Length;
        bool isValid;
        try
        {
            isValid = TryAppendValue(json);
        }
        catch (JsonException)
        {
            isValid = false; // Payloads are validated earlier, but applying an entry must never fail.
        }

        if (!isValid)
            output.Truncate(start);
        return isValid;
    }

    private bool TryAppendValue(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, PointerResolver.ReaderOptions);
        if (json.IsEmpty || !reader.Read())
            return false;
        int depth = 0;
        bool comma = false;
        do
        {
            bool closes = reader.TokenType is JsonTokenType.EndObject or JsonTokenType.EndArray;
            if (comma && !closes)
                Append((byte)',');
            comma = true;
            switch (reader.TokenType)
            {
                case JsonTokenType.StartObject or JsonTokenType.StartArray:
                    depth++;
                    comma = false;
                    Append(reader.ValueSpan[0]);
                    break;
                case JsonTokenType.EndObject or JsonTokenType.EndArray:
                    depth--;
                    Append(reader.ValueSpan[0]);
                    break;
                case JsonTokenType.PropertyName or JsonTokenType.String:
                    if (!strings.TryDecode(ref reader, out ReadOnlySpan<byte> text))
                        return false;
                    AppendString(text);
                    comma = reader.TokenType == JsonTokenType.String;
                    if (!comma)
                        Append((byte)':');
                    break;
                default:
                    output.Write(reader.ValueSpan);
                    break;
            }
        } while (depth > 0 && reader.Read());
        return depth == 0;
    }

    private void AppendString(ReadOnlySpan<byte> text)
    {
        Append((byte)'"');
        while (text.IndexOfAny(Escaped) is >= 0 and var next)
        {
            output.Write(text[..next]);
            byte value = text[next];
            text = text[(next + 1)..];
            if (value is (byte)'"' or (byte)'\\')
                Append((byte)'\\');
            if (value < 0x20)
            {
                output.Write("\\u00"u8);
                Append("0123456789abcdef"u8[value >> 4]);
                Append("0123456789abcdef"u8[value & 15]);
            }
            else
            {
                Append(value);
            }
        }

        output.Write(text);
        Append((byte)'"');
    }

    public void Append(byte value)
    {
        output.GetSpan(1)[0] = value;
        output.Advance(1);
    }
}
