using System.Text;
using RaftQueue.MessagePack;

namespace RaftQueue.Checkers.Model;

/// <summary>
/// A settings object. Its values are of type <see cref="long"/> or <see cref="string"/>, arrays of strings, or nested objects. In
/// a patch, null removes a field.
/// </summary>
public sealed class ModelMap
{
    private readonly SortedDictionary<string, object?> _fields = new(StringComparer.Ordinal);

    public object? this[string name]
    {
        get => _fields.GetValueOrDefault(name);
        init => _fields[name] = value;
    }

    public bool IsEmpty => _fields.Count == 0;

    /// <summary>The alternating names and values, sorted by name. All values must be strings.</summary>
    public string[] Pairs => [.. _fields.SelectMany(pair => new[] { pair.Key, (string)pair.Value! })];

    /// <summary>Returns whether the field is present, even if its value is null.</summary>
    public bool Has(string name) => _fields.ContainsKey(name);

    public static ModelMap OfPairs(string[] pairs)
    {
        var map = new ModelMap();
        foreach (string[] pair in pairs.Chunk(2))
            map.Set(pair[0], pair[1]);
        return map;
    }

    /// <summary>Returns a copy with one field set, or removed if the value is null.</summary>
    public ModelMap With(string name, object? value) => Merge(this, new ModelMap { [name] = null }).Add(name, value);

    private ModelMap Add(string name, object? value)
    {
        if (value is not null)
            Set(name, value);
        return this;
    }

    public void Set(string name, object? value) => _fields[name] = value;

    /// <summary>Applies a patch as defined by RFC 7396 (JSON merge patch).</summary>
    public static ModelMap Merge(ModelMap? target, ModelMap patch)
    {
        ArgumentNullException.ThrowIfNull(patch);
        var merged = new ModelMap();
        if (target is not null)
        {
            foreach ((string name, object? value) in target._fields)
                merged._fields[name] = value;
        }

        foreach ((string name, object? value) in patch._fields)
        {
            if (value is null)
                merged._fields.Remove(name);
            else if (value is ModelMap inner)
                merged._fields[name] = Merge(merged[name] as ModelMap, inner);
            else
                merged._fields[name] = value;
        }

        return merged;
    }

    public static ModelMap Read(ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        return Read(ref reader);
    }

    public void Write(in MessagePackWriter writer)
    {
        writer.WriteMapHeader(_fields.Count);
        foreach ((string name, object? value) in _fields)
        {
            writer.WriteString(name);
            WriteValue(writer, value);
        }
    }

    internal static void WriteValue(in MessagePackWriter writer, object? value)
    {
        switch (value)
        {
            case null:
                writer.WriteNil();
                break;
            case long number:
                writer.WriteInt64(number);
                break;
            case string text:
                writer.WriteString(text);
                break;
            case ModelMap inner:
                inner.Write(writer);
                break;
            default:
                string[] strings = (string[])value;
                writer.WriteArrayHeader(strings.Length);
                foreach (string text in strings)
                    writer.WriteString(text);
                break;
        }
    }

    /// <summary>Returns a canonical text that does not depend on the order in which fields were set.</summary>
    public override string ToString()
    {
        var text = new StringBuilder("{");
        foreach ((string name, object? value) in _fields)
            text.Append(name)
                .Append(':')
                .Append(value is string[] strings ? $"[{string.Join(',', strings)}]" : value)
                .Append(' ');
        return text.Append('}').ToString();
    }

    internal static object? ReadValue(ReadOnlySpan<byte> encoded)
    {
        var reader = new MessagePackReader(encoded);
        return ReadValue(ref reader);
    }

    private static ModelMap Read(ref MessagePackReader reader)
    {
        Require.Readable(reader.TryReadMapHeader(out int count));
        var map = new ModelMap();
        for (int i = 0; i < count; i++)
        {
            Require.Readable(reader.TryReadText(out string? name));
            map._fields[name!] = ReadValue(ref reader);
        }

        return map;
    }

    private static object? ReadValue(ref MessagePackReader reader)
    {
        switch (reader.NextType)
        {
            case MessagePackType.Nil:
                Require.Readable(reader.TryReadNil());
                return null;
            case MessagePackType.Integer:
                Require.Readable(reader.TryReadInt64(out long number));
                return number;
            case MessagePackType.String:
                Require.Readable(reader.TryReadText(out string? text));
                return text;
            case MessagePackType.Map:
                return Read(ref reader);
            default:
                Require.Readable(reader.TryReadArrayHeader(out int count));
                string[] strings = new string[count];
                for (int i = 0; i < count; i++)
                {
                    Require.Readable(reader.TryReadText(out string? each));
                    strings[i] = each!;
                }

                return strings;
        }
    }
}
