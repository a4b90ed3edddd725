using System.Numerics;
using System.Text;

namespace RaftQueue.MessagePack;

/// <summary>
/// Writes MessagePack values to a buffer, each in its shortest encoding. The writer does no buffering of its own, so the output
/// is in the buffer when a call returns. It does not validate counts: the caller must follow an array header of n with n values,
/// and a map header with n pairs.
/// </summary>
public readonly ref struct MessagePackWriter(PooledBuffer output)
{
    public void WriteNil() => WriteByte(MessagePackCode.Nil);

    public void WriteBool(bool value) => WriteByte(value ? MessagePackCode.True : MessagePackCode.False);

    public void WriteInt64(long value)
    {
        if (value >= 0)
            WriteUInt64((ulong)value);
        else
            WriteNegative(value);
    }

    public void WriteUInt64(ulong value)
    {
        if (value <= MessagePackCode.PositiveFixIntMax)
            WriteByte((byte)value);
        else if (value <= byte.MaxValue)
            WriteNumber(MessagePackCode.UInt8, (byte)value);
        else if (value <= ushort.MaxValue)
            WriteNumber(MessagePackCode.UInt16, (ushort)value);
        else if (value <= uint.MaxValue)
            WriteNumber(MessagePackCode.UInt32, (uint)value);
        else
            WriteNumber(MessagePackCode.UInt64, value);
    }

    /// <summary>Writes text that is already UTF-8; it is not validated.</summary>
    public void WriteString(ReadOnlySpan<byte> utf8)
    {
        WriteStringHeader(utf8.Length);
        WriteRaw(utf8);
    }

    /// <summary>Writes text; a lone surrogate becomes U+FFFD.</summary>
    public void WriteString(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        int length = Encoding.UTF8.GetByteCount(text);
        WriteStringHeader(length);
        if (length == 0)
            return;
        Encoding.UTF8.GetBytes(text, output.GetSpan(length));
        output.Advance(length);
    }

    public void WriteBinary(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length <= byte.MaxValue)
            WriteNumber(MessagePackCode.Binary8, (byte)bytes.Length);
        else
            WriteLength(MessagePackCode.Binary16, MessagePackCode.Binary32, bytes.Length);
        WriteRaw(bytes);
    }

    private void WriteStringHeader(int utf8Bytes)
    {
        if (utf8Bytes <= 31)
            WriteByte((byte)(MessagePackCode.FixString | utf8Bytes));
        else if (utf8Bytes <= byte.MaxValue)
            WriteNumber(MessagePackCode.String8, (byte)utf8Bytes);
        else
            WriteLength(MessagePackCode.String16, MessagePackCode.String32, utf8Bytes);
    }

    /// <summary>Writes an array header, which must be followed by <paramref name="count"/> values.</summary>
    public void WriteArrayHeader(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        if (count <= MessagePackCode.MaxFixArrayLength)
            WriteByte((byte)(MessagePackCode.FixArray | count));
        else
            WriteLength(MessagePackCode.Array16, MessagePackCode.Array32, count);
    }

    /// <summary>
    /// Writes the header of a record, which must be followed by its required fields. The result appends the optional ones.
    /// </summary>
    public RecordWriter WriteRecordHeader(int requiredFields)
    {
        var record = new RecordWriter(output, output.Length, requiredFields);
        WriteArrayHeader(requiredFields);
        return record;
    }

    /// <summary>Starts a record that has only optional fields, and that is nil if all of them are absent.</summary>
    public RecordWriter WriteRecordHeaderOrNil()
    {
        var record = new RecordWriter(output, output.Length, 0);
        WriteNil();
        return record;
    }

    /// <summary>Starts the optional fields of a record that needs no header, because it extends to the end of its blob.</summary>
    public RecordWriter BeginTrailingFields() => new(output, RecordWriter.NoHeader, 0);

    /// <summary>Writes a map header, which must be followed by <paramref name="count"/> key-value pairs.</summary>
    public void WriteMapHeader(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        if (count <= 15)
            WriteByte((byte)(MessagePackCode.FixMap | count));
        else
            WriteLength(MessagePackCode.Map16, MessagePackCode.Map32, count);
    }

    /// <summary>Writes bytes unchanged, either already encoded values or the content that belongs to a header.</summary>
    public void WriteRaw(ReadOnlySpan<byte> encoded)
    {
        if (!encoded.IsEmpty)
            output.Write(encoded);
    }

    private void WriteNegative(long value)
    {
        if (value >= -32)
            WriteByte(unchecked((byte)value));
        else if (value >= sbyte.MinValue)
            WriteNumber(MessagePackCode.Int8, (sbyte)value);
        else if (value >= short.MinValue)
            WriteNumber(MessagePackCode.Int16, (short)value);
        else if (value >= int.MinValue)
            WriteNumber(MessagePackCode.Int32, (int)value);
        else
            WriteNumber(MessagePackCode.Int64, value);
    }

    private void WriteByte(byte value) => output.Write(value);

    private void WriteLength(byte code16, byte code32, int length)
    {
        if (length <= ushort.MaxValue)
            WriteNumber(code16, (ushort)length);
        else
            WriteNumber(code32, length);
    }

    /// <summary>Writes a format byte followed by a big-endian number.</summary>
    private void WriteNumber<T>(byte code, T value)
        where T : IBinaryInteger<T>
    {
        int size = 1 + value.GetByteCount();
        Span<byte> span = output.GetSpan(size);
        span[0] = code;
        value.TryWriteBigEndian(span[1..], out _);
        output.Advance(size);
    }
}
