using RaftQueue.MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The <see cref="ContentField"/> values of a job, encoded as one map from field numbers to values. It is stored and returned
/// unchanged. An empty span means that there are no fields.
/// </summary>
public static class JobContent
{
    private const byte EmptyMap = 0x80;

    /// <summary>Starts a content map at the end of a buffer, and returns its offset for <see cref="Add"/>.</summary>
    public static int Begin(PooledBuffer buffer)
    {
        buffer.Write([EmptyMap]);
        return buffer.Length - 1;
    }

    /// <summary>Adds a field, whose value must be written next.</summary>
    public static MessagePackWriter Add(PooledBuffer buffer, int start, ContentField field)
    {
        buffer.Patch(start, 1)[0]++;
        var writer = new MessagePackWriter(buffer);
        writer.WriteInt64(field.Number);
        return writer;
    }

    /// <summary>Returns the content that was written since <see cref="Begin"/>.</summary>
    public static ReadOnlySpan<byte> End(PooledBuffer buffer, int start) =>
        buffer.Length == start + 1 ? default : buffer.WrittenSpan[start..];

    /// <summary>Returns a field's encoded value, or an empty span if it is absent.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> content, ContentField field)
    {
        for (var reader = new Reader(content); reader.MoveNext(); )
        {
            if (reader.Field == field)
                return reader.Value;
        }

        return default;
    }

    /// <summary>Returns a string field in UTF-8, or an empty span if it is absent.</summary>
    public static ReadOnlySpan<byte> FindText(ReadOnlySpan<byte> content, ContentField field)
    {
        ReadOnlySpan<byte> value = Find(content, field);
        return value.IsEmpty || !new MessagePackReader(value).TryReadString(out ReadOnlySpan<byte> text) ? default : text;
    }

    /// <summary>Returns all fields of <paramref name="first"/>, plus those that are only in <paramref name="second"/>.</summary>
    internal static ReadOnlySpan<byte> Merge(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, PooledBuffer into)
    {
        if (first.IsEmpty)
            return second;
        if (second.IsEmpty)
            return first;
        into.Clear();
        int start = Begin(into);
        for (var reader = new Reader(first); reader.MoveNext(); )
            Add(into, start, reader.Field).WriteRaw(reader.Value);
        for (var reader = new Reader(second); reader.MoveNext(); )
        {
            if (Find(first, reader.Field).IsEmpty)
                Add(into, start, reader.Field).WriteRaw(reader.Value);
        }

        return End(into, start);
    }

    /// <summary>Returns the content with one field replaced, or removed if <paramref name="value"/> is empty.</summary>
    internal static ReadOnlySpan<byte> With(
        ReadOnlySpan<byte> content,
        ContentField field,
        ReadOnlySpan<byte> value,
        PooledBuffer into
    )
    {
        into.Clear();
        int start = Begin(into);
        for (var reader = new Reader(content); reader.MoveNext(); )
        {
            if (reader.Field != field)
                Add(into, start, reader.Field).WriteRaw(reader.Value);
        }

        if (!value.IsEmpty)
            Add(into, start, field).WriteRaw(value);
        return End(into, start);
    }

    /// <summary>
    /// Writes a job's encoded descriptive fields, such as its type, tags and headers. Unless <paramref name="withLists"/> is
    /// true, only the fields that are single strings are included.
    /// </summary>
    internal static void Write(in MessagePackWriter writer, ReadOnlySpan<byte> content, bool withLists)
    {
        if (withLists || content.IsEmpty)
        {
            writer.WriteRawOrNil(content);
            return;
        }

        int stringCount = 0;
        for (var reader = new Reader(content); reader.MoveNext(); )
            stringCount += reader.Field.Kind == ContentKind.Text ? 1 : 0;
        writer.WriteMapHeader(stringCount);
        for (var reader = new Reader(content); reader.MoveNext(); )
        {
            if (reader.Field.Kind != ContentKind.Text)
                continue;
            writer.WriteInt64(reader.Field.Number);
            writer.WriteRaw(reader.Value);
        }
    }

    /// <summary>
    /// Returns false if a field is duplicated, of the wrong type or too long. Unknown fields are skipped, and nil is read as
    /// empty content.
    /// </summary>
    internal static bool TryReadContentOrNil(this scoped ref MessagePackReader reader, out ReadOnlySpan<byte> content)
    {
        content = default;
        if (reader.TryReadNil())
            return true;
        MessagePackReader fields = reader;
        if (!reader.TryReadRaw(out content) || !fields.TryReadMapHeader(out int count))
            return false;
        int seen = 0;
        for (; count > 0; count--)
        {
            if (!fields.TryReadInt32(out int number) || number < 0)
                return false;
            if (number >= ContentField.All.Count)
            {
                if (!fields.TrySkip())
                    return false;
                continue;
            }

            if ((seen & (1 << number)) != 0)
                return false;
            seen |= 1 << number;
            if (!fields.TryReadContentValue(ContentField.All[number], out _))
                return false;
        }

        return true;
    }

    /// <summary>Reads the next encoded value. Returns false if it is not valid for the field.</summary>
    internal static bool TryReadContentValue(
        this scoped ref MessagePackReader reader,
        ContentField field,
        out ReadOnlySpan<byte> value
    )
    {
        MessagePackReader inside = reader;
        if (!reader.TryReadRaw(out value) || value.Length > field.MaxBytes)
            return false;
        if (field.Kind == ContentKind.Text)
            return inside.TryReadString(out _);
        bool isMap = field.Kind == ContentKind.Map;
        if (!(isMap ? inside.TryReadMapHeader(out int count) : inside.TryReadArrayHeader(out count)) || count > JobLimits.MaxTags)
            return false;
        for (int i = isMap ? 2 * count : count; i > 0; i--)
        {
            if (!inside.TryReadString(out _))
                return false;
        }

        return true;
    }

    /// <summary>Enumerates the known fields of content that was already validated.</summary>
    public ref struct Reader
    {
        private MessagePackReader _reader;
        private int _remaining;

        public Reader(ReadOnlySpan<byte> content)
        {
            _reader = new MessagePackReader(content);
            Invariant.That(content.IsEmpty || _reader.TryReadMapHeader(out _remaining), "validated content can be read");
        }

        public ContentField Field { get; private set; } = ContentField.Type;

        /// <summary>The encoded value of the current field.</summary>
        public ReadOnlySpan<byte> Value { get; private set; }

        public bool MoveNext()
        {
            while (_remaining-- > 0)
            {
                bool isRead = _reader.TryReadInt32(out int number) & _reader.TryReadRaw(out ReadOnlySpan<byte> value);
                Invariant.That(isRead, "validated content can be read");
                if (number >= ContentField.All.Count)
                    continue;
                Field = ContentField.All[number];
                Value = value;
                return true;
            }

            return false;
        }
    }
}
