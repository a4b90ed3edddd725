using System.Globalization;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Derives a unique key from a payload according to a queue's <c>uniqueBy</c>. The key is a JSON array, without whitespace, of
/// the values at the pointers (RFC 6901); a missing value is null. A key that would be too long is replaced by its SHA-256 hash.
/// Numbers are compared as written, and the last of duplicate property names wins.
/// </summary>
internal sealed class DerivedKey : IDisposable
{
    private const int MaxDepth = 512;
    private const int RetainedBytes = 4096;
    private static readonly JsonReaderOptions ReaderOptions = new() { MaxDepth = MaxDepth };
    private readonly PooledBuffer _key = new();
    private readonly ScratchBuffer _token = new();

    private static ReadOnlySpan<byte> DigestPrefix => "sha256:"u8;

    /// <summary>Returns whether <see cref="Derive"/> could have returned the key.</summary>
    public static bool HasForm(ReadOnlySpan<byte> key) =>
        key is [(byte)'[', .., (byte)']']
        || (key.StartsWith(DigestPrefix) && key.Length == DigestPrefix.Length + (2 * SHA256.HashSizeInBytes));

    /// <summary>Returns the key for a payload. The span is valid until the next call.</summary>
    public ReadOnlySpan<byte> Derive(IReadOnlyList<byte[]> pointers, PayloadKind kind, ReadOnlySpan<byte> payload)
    {
        _key.Clear();
        using JsonDocument? document = kind == PayloadKind.Json ? Parse(payload) : null;
        Append((byte)'[');
        for (int i = 0; i < pointers.Count; i++)
        {
            if (i > 0)
                Append((byte)',');
            int start = _key.Length;
            if (document is not null && TryAppendValue(pointers[i], document.RootElement))
                continue;
            _key.Truncate(start);
            _key.Write("null"u8);
        }

        Append((byte)']');
        return _key.Length <= JobLimits.MaxKeyBytes ? _key.WrittenSpan : Digest();
    }

    public void Trim()
    {
        _key.Clear(RetainedBytes);
        _token.Trim();
    }

    public void Dispose() => _key.Dispose();

    private ReadOnlySpan<byte> Digest()
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(_key.WrittenSpan, hash);
        _key.Clear();
        _key.Write(DigestPrefix);
        foreach (byte value in hash)
        {
            Append("0123456789abcdef"u8[value >> 4]);
            Append("0123456789abcdef"u8[value & 15]);
        }

        return _key.WrittenSpan;
    }

    /// <summary>Returns null for invalid JSON. Payloads are validated earlier, but applying an entry must never fail.</summary>
    private static JsonDocument? Parse(ReadOnlySpan<byte> payload)
    {
        try
        {
            var reader = new Utf8JsonReader(payload, ReaderOptions);
            return JsonDocument.ParseValue(ref reader);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Appends the value at the pointer. Returns false if the value is missing or contains invalid Unicode.</summary>
    private bool TryAppendValue(ReadOnlySpan<byte> pointer, JsonElement value)
    {
        try
        {
            if (!TryResolvePointer(Encoding.UTF8.GetString(pointer), ref value))
                return false;
            var reader = new Utf8JsonReader(JsonMarshal.GetRawUtf8Value(value), ReaderOptions);
            return reader.Read() && AppendValue(ref reader);
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>
    /// Resolves a JSON pointer relative to <paramref name="value"/>. The last of duplicate property names wins.
    /// </summary>
    private static bool TryResolvePointer(string pointer, ref JsonElement value)
    {
        foreach (string part in pointer.Split('/').Skip(1))
        {
            string name = part.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
            bool isFound = value.ValueKind switch
            {
                JsonValueKind.Object => value.TryGetProperty(name, out value),
                JsonValueKind.Array => TryEnterArray(name, ref value),
                _ => false,
            };
            if (!isFound)
                return false;
        }

        return true;
    }

    private static bool TryEnterArray(string part, ref JsonElement value)
    {
        bool isIndex =
            int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out int index) && (part == "0" || part[0] != '0');
        if (!isIndex || index >= value.GetArrayLength())
            return false;
        value = value[index];
        return true;
    }

    /// <summary>
    /// Appends the JSON value at the reader's position in canonical form: without whitespace, and with uniform string escapes.
    /// </summary>
    private bool AppendValue(scoped ref Utf8JsonReader reader)
    {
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
                case JsonTokenType.PropertyName:
                    AppendString(ref reader);
                    Append((byte)':');
                    comma = false;
                    break;
                case JsonTokenType.String:
                    AppendString(ref reader);
                    break;
                default:
                    _key.Write(reader.ValueSpan);
                    break;
            }
        } while (depth > 0 && reader.Read());
        return depth == 0;
    }

    private void AppendString(scoped ref Utf8JsonReader reader)
    {
        Invariant.That(!reader.HasValueSequence, "payloads are read from a single span");
        Span<byte> text = _token.Take(reader.ValueSpan.Length);
        text = text[..reader.CopyString(text)];
        Append((byte)'"');
        foreach (byte value in text)
        {
            if (value is (byte)'"' or (byte)'\\')
                Append((byte)'\\');
            if (value < 0x20)
            {
                _key.Write("\\u00"u8);
                Append("0123456789abcdef"u8[value >> 4]);
                Append("0123456789abcdef"u8[value & 15]);
            }
            else
            {
                Append(value);
            }
        }

        Append((byte)'"');
    }

    private void Append(byte value)
    {
        _key.GetSpan(1)[0] = value;
        _key.Advance(1);
    }
}
