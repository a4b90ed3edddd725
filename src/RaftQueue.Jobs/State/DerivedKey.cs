using System.Buffers;
using System.Security.Cryptography;
using System.Text.Json;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs.State;

/// <summary>
/// Derives a unique key from a payload according to a queue's <c>uniqueBy</c>. The key is a JSON array, without whitespace, of
/// the values at the pointers (RFC 6901); a missing value is null. A key that would be too long is replaced by its SHA-256 hash.
/// Numbers are compared as written, and the last of duplicate property names wins.
/// </summary>
internal sealed class DerivedKey : IDisposable
{
    private const int RetainedBytes = 4096;
    private static readonly SearchValues<byte> Escaped = SearchValues.Create([
        .. Enumerable.Range(0, 0x20).Select(static value => (byte)value),
        (byte)'"',
        (byte)'\\',
    ]);
    private readonly PooledBuffer _key = new();
    private readonly PointerResolver _resolver = new();
    private readonly Dictionary<int, (byte[] Key, bool HasValue)> _ofList = []; // By JobSpec.Position.
    private bool _hasValue; // Whether any pointer existed in the last payload.

    private static ReadOnlySpan<byte> DigestPrefix => "sha256:"u8;

    /// <summary>Returns whether <see cref="Derive"/> could have returned the key.</summary>
    public static bool HasForm(ReadOnlySpan<byte> key) =>
        key is [(byte)'[', .., (byte)']']
        || (key.StartsWith(DigestPrefix) && key.Length == DigestPrefix.Length + (2 * SHA256.HashSizeInBytes));

    public void BeginList() => _ofList.Clear();

    /// <summary>Returns the key of a job in the current list. It is derived once, however many checks need it.</summary>
    public byte[] Of(UniquePointers pointers, scoped in JobSpec job, WorkMeter work)
    {
        if (_ofList.TryGetValue(job.Position, out (byte[] Key, bool) known))
            return known.Key;
        work.AddParsed(job.Payload.Length);
        return (_ofList[job.Position] = (Derive(pointers, job.PayloadKind, job.Payload).ToArray(), _hasValue)).Key;
    }

    /// <summary>Returns whether none of the pointers existed in a job for which <see cref="Of"/> was called.</summary>
    public bool LacksAllValues(scoped in JobSpec job) => !_ofList[job.Position].HasValue;

    /// <summary>Returns the key for a payload. The span is valid until the next call.</summary>
    public ReadOnlySpan<byte> Derive(UniquePointers pointers, PayloadKind kind, ReadOnlySpan<byte> payload)
    {
        _key.Clear();
        _hasValue = false;
        ReadOnlySpan<Range> values = _resolver.Resolve(pointers, kind == PayloadKind.Json ? payload : default);
        Append((byte)'[');
        for (int i = 0; i < values.Length; i++)
        {
            if (i > 0)
                Append((byte)',');
            int start = _key.Length;
            _hasValue |= !payload[values[i]].IsEmpty;
            if (TryAppendValue(payload[values[i]]))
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
        _resolver.Trim();
        _ofList.Clear();
        _ofList.TrimExcess();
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

    /// <summary>
    /// Appends a JSON value in canonical form: without whitespace, and with uniform string escapes. Returns false if the value is
    /// missing or contains invalid Unicode.
    /// </summary>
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
                    if (!_resolver.TryDecode(ref reader, out ReadOnlySpan<byte> text))
                        return false;
                    AppendString(text);
                    comma = reader.TokenType == JsonTokenType.String;
                    if (!comma)
                        Append((byte)':');
                    break;
                default:
                    _key.Write(reader.ValueSpan);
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
            _key.Write(text[..next]);
            byte value = text[next];
            text = text[(next + 1)..];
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

        _key.Write(text);
        Append((byte)'"');
    }

    private void Append(byte value)
    {
        _key.GetSpan(1)[0] = value;
        _key.Advance(1);
    }
}
