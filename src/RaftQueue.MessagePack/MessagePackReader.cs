using System.Buffers.Binary;
using System.Text.Unicode;

namespace RaftQueue.MessagePack;

/// <summary>
/// Reads MessagePack values from untrusted input. Every method returns false, without advancing, if the next value has another
/// type, is out of range, is truncated or is not valid MessagePack. No method throws, allocates (except
/// <see cref="TryReadText"/>) or reads beyond the span, and the cost is linear in the bytes consumed. Every valid encoding of a
/// value is accepted, not only the shortest.
/// </summary>
public ref partial struct MessagePackReader(ReadOnlySpan<byte> data)
{
    /// <summary>The maximum nesting depth of arrays and maps that <see cref="TrySkip"/> accepts.</summary>
    public const int MaxDepth = 64;

    private readonly ReadOnlySpan<byte> _data = data;
    private int _position;

    public readonly int Position => _position;

    public readonly int Remaining => _data.Length - _position;

    public readonly bool IsAtEnd => _position == _data.Length;

    /// <summary>The type of the next value, which may still turn out to be truncated.</summary>
    public readonly MessagePackType NextType => IsAtEnd ? MessagePackType.End : TypeOf(_data[_position]);

    /// <summary>The format byte of the next value or, at the end of the input, a byte that starts no valid value.</summary>
    private readonly byte NextCode => (uint)_position < (uint)_data.Length ? _data[_position] : MessagePackCode.NeverUsed;

    public bool TryReadNil()
    {
        if (NextCode != MessagePackCode.Nil)
            return false;
        _position++;
        return true;
    }

    public bool TryReadBool(out bool value)
    {
        value = false;
        if (IsAtEnd || (_data[_position] & 0xfe) != MessagePackCode.False)
            return false;
        value = _data[_position++] == MessagePackCode.True;
        return true;
    }

    /// <summary>Reads a signed integer. Returns false if it exceeds <c>long.MaxValue</c>.</summary>
    public bool TryReadInt64(out long value)
    {
        // Most integers fit in one byte, so only this fast path is inlined into callers.
        if (NextCode > MessagePackCode.PositiveFixIntMax)
            return TryReadInt64Slow(out value);
        value = _data[_position++];
        return true;
    }

    private bool TryReadInt64Slow(out long value)
    {
        if (TryPeekInteger(out ulong bits, out bool negative, out int size) && (negative || bits <= long.MaxValue))
        {
            value = unchecked((long)bits);
            _position += size;
            return true;
        }

        value = 0;
        return false;
    }

    /// <summary>Reads an unsigned integer. Returns false if it is negative.</summary>
    public bool TryReadUInt64(out ulong value)
    {
        if (TryPeekInteger(out value, out bool negative, out int size) && !negative)
        {
            _position += size;
            return true;
        }

        value = 0;
        return false;
    }

    /// <summary>Reads an integer. Returns false if it does not fit in 32 bits.</summary>
    public bool TryReadInt32(out int value)
    {
        int start = _position;
        if (TryReadInt64(out long wide) && wide is >= int.MinValue and <= int.MaxValue)
        {
            value = (int)wide;
            return true;
        }

        _position = start;
        value = 0;
        return false;
    }

    /// <summary>Reads a 32-bit or 64-bit float. Integers are not converted.</summary>
    public bool TryReadDouble(out double value)
    {
        value = 0;
        if (IsAtEnd)
            return false;
        ReadOnlySpan<byte> rest = _data[_position..];
        switch (rest[0])
        {
            case MessagePackCode.Float32 when rest.Length >= 5:
                value = BinaryPrimitives.ReadSingleBigEndian(rest[1..]);
                _position += 5;
                return true;
            case MessagePackCode.Float64 when rest.Length >= 9:
                value = BinaryPrimitives.ReadDoubleBigEndian(rest[1..]);
                _position += 9;
                return true;
            default:
                return false;
        }
    }

    /// <summary>Reads a string as a slice of the input, without validating it as UTF-8.</summary>
    public bool TryReadString(out ReadOnlySpan<byte> utf8)
    {
        int length = NextCode - MessagePackCode.FixString;
        if (length is < 0 or > 31 || length >= Remaining)
            return TryTakeContent(MessagePackType.String, out utf8);
        utf8 = _data.Slice(_position + 1, length);
        _position += 1 + length;
        return true;
    }

    /// <summary>Reads a string into a newly allocated <c>string</c>. Returns false if it is not valid UTF-8.</summary>
    public bool TryReadText(out string? text)
    {
        int start = _position;
        text = null;
        if (!TryReadString(out ReadOnlySpan<byte> utf8))
            return false;
        if (!Utf8.IsValid(utf8))
        {
            _position = start;
            return false;
        }

        text = System.Text.Encoding.UTF8.GetString(utf8);
        return true;
    }

    /// <summary>Reads a binary value as a slice of the input.</summary>
    public bool TryReadBinary(out ReadOnlySpan<byte> bytes) => TryTakeContent(MessagePackType.Binary, out bytes);

    /// <summary>
    /// Reads the number of elements in a list, which never exceeds the number of remaining bytes. An array of fields is read with
    /// <see cref="TryReadRecordHeader"/> instead.
    /// </summary>
    public bool TryReadArrayHeader(out int count) => TryTakeHeader(MessagePackType.Array, out count);

    /// <summary>Reads the number of map pairs, which never exceeds half the number of remaining bytes.</summary>
    public bool TryReadMapHeader(out int count)
    {
        bool taken = TryTakeHeader(MessagePackType.Map, out int values);
        count = values / 2;
        return taken;
    }

    /// <summary>
    /// Reads the encoded bytes of the next value, of any type. The depth limit of <see cref="TrySkip"/> applies.
    /// </summary>
    public bool TryReadRaw(out ReadOnlySpan<byte> encoded)
    {
        int start = _position;
        bool taken = TrySkip();
        encoded = _data[start.._position];
        return taken;
    }

    /// <summary>
    /// Skips the next value, including nested values. Returns false if it is nested deeper than <see cref="MaxDepth"/>.
    /// </summary>
    public bool TrySkip()
    {
        if (TryReadNil())
            return true;
        if (!TryPeekHeader(out int size, out int content, out long children))
            return false;
        if (children > 0)
            return TrySkipNested();
        _position += size + content;
        return true;
    }

    private bool TrySkipNested()
    {
        Span<long> open = stackalloc long[MaxDepth];
        int start = _position;
        int depth = 0;
        do
        {
            if (!TryPeekHeader(out int size, out int content, out long children))
                break;
            _position += size + content;
            if (depth > 0)
                open[depth - 1]--;
            if (children > 0)
            {
                if (depth == MaxDepth)
                    break;
                open[depth++] = children;
            }

            while (depth > 0 && open[depth - 1] == 0)
                depth--;
            if (depth == 0)
                return true;
        } while (true);
        _position = start;
        return false;
    }

    private bool TryTakeHeader(MessagePackType type, out int values)
    {
        values = 0;
        if (NextType != type || !TryPeekHeader(out int size, out _, out long children))
            return false;
        _position += size;
        values = (int)children;
        return true;
    }

    private bool TryTakeContent(MessagePackType type, out ReadOnlySpan<byte> content)
    {
        content = default;
        if (NextType != type || !TryPeekHeader(out int size, out int length, out _))
            return false;
        content = _data.Slice(_position + size, length);
        _position += size + length;
        return true;
    }
}
