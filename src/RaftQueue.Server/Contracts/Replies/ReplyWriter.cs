using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.ObjectPool;
using RaftQueue.MessagePack;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Writes a response body in either format to a pooled buffer. Inside an object, each value must follow its name. Instances are
/// pooled and used by one request at a time.
/// </summary>
public sealed class ReplyWriter : IResettable, IDisposable
{
    private const int MaxDepth = 16;
    private const int KeptBytes = 64 * 1024;
    private readonly Utf8JsonWriter _json;
    private readonly (int Header, int Count)[] _open = new (int, int)[MaxDepth];
    private readonly PooledBuffer _buffer = new();
    private bool _isPack;
    private int _depth;

    public ReplyWriter()
    {
        _json = new Utf8JsonWriter(
            _buffer,
            new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true }
        );
    }

    public BodyFormat Format => _isPack ? BodyFormat.MessagePack : BodyFormat.Json;

    /// <summary>The written body. Valid from <see cref="Finish"/> until the next <see cref="Start"/>.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.WrittenMemory;

    private MessagePackWriter Pack => new(_buffer);

    /// <summary>Clears the buffer and starts a new response.</summary>
    public void Start(BodyFormat format)
    {
        _isPack = format == BodyFormat.MessagePack;
        _depth = 0;
        _buffer.Clear();
        _json.Reset(_buffer);
    }

    /// <summary>Discards the response and releases the memory of a large one.</summary>
    public bool TryReset()
    {
        _buffer.Clear(KeptBytes);
        return true;
    }

    /// <summary>Completes the body. Call this after the last value.</summary>
    public void Finish()
    {
        if (!_isPack)
            _json.Flush();
    }

    public void BeginObject()
    {
        Count();
        if (_isPack)
            Open(isMap: true);
        else
            _json.WriteStartObject();
    }

    public void EndObject()
    {
        if (_isPack)
            Close();
        else
            _json.WriteEndObject();
    }

    public void BeginArray()
    {
        Count();
        if (_isPack)
            Open(isMap: false);
        else
            _json.WriteStartArray();
    }

    public void EndArray()
    {
        if (_isPack)
            Close();
        else
            _json.WriteEndArray();
    }

    public void Name(JsonName name)
    {
        if (_isPack)
            Pack.WriteString(name.Utf8.AsSpan());
        else
            _json.WritePropertyName(name.Json);
    }

    public void Name(ReadOnlySpan<byte> utf8)
    {
        if (_isPack)
            Pack.WriteString(utf8);
        else
            _json.WritePropertyName(utf8);
    }

    public void Member(ReadOnlySpan<byte> name, ReadOnlySpan<byte> utf8)
    {
        Name(name);
        Value(utf8);
    }

    public void Member(ReadOnlySpan<byte> name, string text)
    {
        Name(name);
        Value(text);
    }

    public void Member(ReadOnlySpan<byte> name, long number)
    {
        Name(name);
        Value(number);
    }

    public void Member(ReadOnlySpan<byte> name, bool flag)
    {
        Name(name);
        Value(flag);
    }

    public void BeginObject(ReadOnlySpan<byte> name)
    {
        Name(name);
        BeginObject();
    }

    public void BeginArray(ReadOnlySpan<byte> name)
    {
        Name(name);
        BeginArray();
    }

    public void Value(JsonName word)
    {
        Count();
        if (_isPack)
            Pack.WriteString(word.Utf8.AsSpan());
        else
            _json.WriteStringValue(word.Json);
    }

    public void Value(string text)
    {
        Count();
        if (_isPack)
            Pack.WriteString(text);
        else
            _json.WriteStringValue(text);
    }

    /// <summary>Writes a string, which must be valid UTF-8.</summary>
    public void Value(ReadOnlySpan<byte> utf8)
    {
        Count();
        if (_isPack)
            Pack.WriteString(utf8);
        else
            _json.WriteStringValue(utf8);
    }

    public void Value(long number)
    {
        Count();
        if (_isPack)
            Pack.WriteInt64(number);
        else
            _json.WriteNumberValue(number);
    }

    public void Value(ulong number)
    {
        Count();
        if (_isPack)
            Pack.WriteUInt64(number);
        else
            _json.WriteNumberValue(number);
    }

    public void Value(bool flag)
    {
        Count();
        if (_isPack)
            Pack.WriteBool(flag);
        else
            _json.WriteBooleanValue(flag);
    }

    public void Null()
    {
        Count();
        if (_isPack)
            Pack.WriteNil();
        else
            _json.WriteNullValue();
    }

    /// <summary>Writes Unix milliseconds as an RFC 3339 time.</summary>
    public void Time(long unixMs)
    {
        Span<byte> text = stackalloc byte[Rfc3339.Length];
        Rfc3339.Format(unixMs, text);
        Value(text);
    }

    /// <summary>Writes a number of millionths as a decimal without trailing zeros.</summary>
    public void Millionths(long millionths)
    {
        Count();
        decimal number = (decimal)millionths / 1_000_000;
        if (!_isPack)
            _json.WriteNumberValue(number);
        else
            WriteDouble((double)number);
    }

    /// <summary>
    /// Writes a value that is already JSON text: verbatim in a JSON response, and as a string in a MessagePack response.
    /// </summary>
    public void JsonText(ReadOnlySpan<byte> json)
    {
        Count();
        if (_isPack)
            Pack.WriteString(json);
        else
            _json.WriteRawValue(json, skipInputValidation: true);
    }

    /// <summary>Writes bytes: as base64 in JSON, and as a bin in MessagePack.</summary>
    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        Count();
        if (_isPack)
            Pack.WriteBinary(bytes);
        else
            _json.WriteBase64StringValue(bytes);
    }

    public void Dispose()
    {
        _json.Dispose();
        _buffer.Dispose();
    }

    private void WriteDouble(double number)
    {
        Span<byte> encoded = stackalloc byte[9];
        encoded[0] = 0xcb;
        System.Buffers.Binary.BinaryPrimitives.WriteDoubleBigEndian(encoded[1..], number);
        Pack.WriteRaw(encoded);
    }

    /// <summary>
    /// Increments the element count of the enclosing MessagePack array or map, which is written to its header when it is closed.
    /// In a map, each value counts as one pair.
    /// </summary>
    private void Count()
    {
        if (_isPack && _depth > 0)
            _open[_depth - 1].Count++;
    }

    private void Open(bool isMap)
    {
        _open[_depth++] = (_buffer.Length, 0);
        if (isMap)
            Pack.WriteMapHeader(ushort.MaxValue);
        else
            Pack.WriteArrayHeader(ushort.MaxValue);
    }

    private void Close()
    {
        (int header, int count) = _open[--_depth];
        MessagePackPatching.SetCount(_buffer, header, count);
    }
}
