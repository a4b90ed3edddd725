using System.Buffers.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace RaftQueue.Jobs;

/// <summary>Finds the values of <see cref="UniquePointers"/> in one pass. The last of duplicate property names wins.</summary>
internal sealed class PointerResolver
{
    public static readonly JsonReaderOptions ReaderOptions = new() { MaxDepth = 512 };

    private const int EscapeLength = 6; // A backslash, 'u' and four digits.

    private readonly Range[] _values = new Range[JobLimits.MaxUniquePointers];
    private readonly byte[] _segment = new byte[(2 * QueueSettings.MaxPointerBytes) + 1];
    private readonly ScratchBuffer _text = new();

    /// <summary>Returns the range of each pointer's value, in their original order. A missing value has an empty range.</summary>
    public ReadOnlySpan<Range> Resolve(UniquePointers pointers, ReadOnlySpan<byte> json)
    {
        Span<Range> values = _values.AsSpan(0, pointers.Sorted.Length);
        values.Clear();
        try
        {
            var reader = new Utf8JsonReader(json, ReaderOptions);
            if (!json.IsEmpty && reader.Read())
                Visit(ref reader, pointers.Sorted, matched: 1);
        }
        catch (JsonException)
        {
            values.Clear(); // Payloads are validated earlier, but applying an entry must never fail.
        }

        return values;
    }

    /// <summary>
    /// Decodes the current string, which stays valid until the next call. Returns false for invalid Unicode, for which the reader
    /// would throw an exception that costs as much as a thousand tokens.
    /// </summary>
    public bool TryDecode(scoped ref Utf8JsonReader reader, out ReadOnlySpan<byte> text)
    {
        text = reader.ValueSpan;
        if (!Utf8.IsValid(text) || (reader.ValueIsEscaped && HasLoneSurrogate(text)))
            return false;
        if (reader.ValueIsEscaped)
        {
            Span<byte> decoded = _text.Take(text.Length);
            text = decoded[..reader.CopyString(decoded)];
        }

        return true;
    }

    public void Trim() => _text.Trim();

    private static bool HasLoneSurrogate(ReadOnlySpan<byte> escaped)
    {
        bool needsLow = false;
        for (int i = 0; i < escaped.Length; )
        {
            ushort unit = 0;
            bool isEscape = escaped[i] == '\\';
            bool isUnit = isEscape && escaped[i + 1] == 'u' && Utf8Parser.TryParse(escaped.Slice(i + 2, 4), out unit, out _, 'x');
            if (needsLow != char.IsLowSurrogate((char)unit))
                return true;
            needsLow = char.IsHighSurrogate((char)unit);
            i +=
                isUnit ? EscapeLength
                : isEscape ? 2
                : 1;
        }

        return needsLow;
    }

    /// <summary>Returns the pointers that continue with a segment after their common first bytes.</summary>
    private static ReadOnlySpan<(byte[] Path, int Position)> Narrow(
        ReadOnlySpan<(byte[] Path, int Position)> pointers,
        int matched,
        scoped ReadOnlySpan<byte> segment
    )
    {
        (int first, int end) = (0, pointers.Length);
        while (first < end)
        {
            int middle = (first + end) / 2;
            if (pointers[middle].Path.AsSpan(matched).SequenceCompareTo(segment) < 0)
                first = middle + 1;
            else
                end = middle;
        }

        for (int last = pointers.Length; end < last && pointers[end].Path.AsSpan(matched).StartsWith(segment); )
        {
            int middle = (end + last) / 2;
            if (pointers[middle].Path.AsSpan(matched).StartsWith(segment))
                end = middle + 1;
            else
                last = middle;
        }

        return pointers[first..end];
    }

    /// <summary>Reads the current value, to which the first <paramref name="matched"/> bytes of all pointers lead.</summary>
    private void Visit(ref Utf8JsonReader reader, scoped ReadOnlySpan<(byte[] Path, int Position)> pointers, int matched)
    {
        if (pointers.IsEmpty || pointers[0].Path.Length == matched)
        {
            int start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (!pointers.IsEmpty)
                _values[pointers[0].Position] = start..(int)reader.BytesConsumed;
            return;
        }

        foreach ((_, int position) in pointers)
            _values[position] = default;
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            return;
        for (int index = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); index++)
        {
            int length = WriteSegment(ref reader, index);
            if (reader.TokenType == JsonTokenType.PropertyName)
                reader.Read();
            Visit(ref reader, length == 0 ? default : Narrow(pointers, matched, _segment.AsSpan(0, length)), matched + length);
        }
    }

    /// <summary>Writes the segment for the current property or element. Returns its length, or 0 if none can name it.</summary>
    private int WriteSegment(ref Utf8JsonReader reader, int index)
    {
        int length = 0;
        ReadOnlySpan<byte> name = default;
        if (reader.TokenType != JsonTokenType.PropertyName)
            _ = Utf8Formatter.TryFormat(index, _segment, out length);
        else if (!TryDecode(ref reader, out name) || name.Length > QueueSettings.MaxPointerBytes)
            return 0;
        foreach (byte value in name)
        {
            _segment[length++] = value == '/' ? (byte)'~' : value;
            if (value is (byte)'~' or (byte)'/')
                _segment[length++] = value == '~' ? (byte)'0' : (byte)'1';
        }

        _segment[length] = (byte)'/';
        return length + 1;
    }
}
