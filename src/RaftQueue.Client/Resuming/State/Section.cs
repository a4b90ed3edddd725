using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace RaftQueue.Client;

/// <summary>An immutable section of a <see cref="ResumeDocument"/>. Entries keep the order in which they were added.</summary>
internal sealed class Section<T>(ImmutableList<(string Name, T Value)> entries)
{
    public static readonly Section<T> Empty = new([]);

    public ImmutableList<(string Name, T Value)> Entries => entries;

    /// <exception cref="JsonException">The section has another format.</exception>
    public static Section<T> Read(JsonElement json, Func<JsonElement, T?> read) =>
        json.ValueKind == JsonValueKind.Object
            ? new([.. json.EnumerateObject().Select(entry => (entry.Name, read(entry.Value) ?? throw new JsonException()))])
            : throw new JsonException();

    public bool TryGet(string name, [MaybeNullWhen(false)] out T value)
    {
        int index = IndexOf(name);
        value = index >= 0 ? entries[index].Value : default;
        return index >= 0;
    }

    public T? GetOrDefault(string name) => TryGet(name, out T? value) ? value : default;

    public Section<T> With(string name, T value) =>
        new(IndexOf(name) is >= 0 and int index ? entries.SetItem(index, (name, value)) : entries.Add((name, value)));

    public Section<T> Without(string name) => IndexOf(name) is >= 0 and int index ? new(entries.RemoveAt(index)) : this;

    public Section<T> Without(Func<string, bool> matches) => new(entries.RemoveAll(entry => matches(entry.Name)));

    /// <summary>Writes the section as a member or, given its earlier version, as the operations of a JSON Patch.</summary>
    public void Write(Utf8JsonWriter json, string member, JsonTypeInfo<T> type, Section<T>? earlier)
    {
        if (earlier is not null)
        {
            if (earlier.Entries.IsEmpty && !entries.IsEmpty)
                WriteOperation(json, $"/{member}", () => json.WriteRawValue("{}"));
            if (!earlier.Entries.IsEmpty && entries.IsEmpty)
                WriteOperation(json, $"/{member}", writeValue: null);
            else if (earlier != this)
                WriteChanges(json, member, type, earlier);
        }
        else if (!entries.IsEmpty)
        {
            json.WriteStartObject(member);
            foreach ((string name, T value) in entries)
            {
                json.WritePropertyName(name);
                WriteValue(json, value, type);
            }

            json.WriteEndObject();
        }
    }

    private static void WriteValue(Utf8JsonWriter json, T value, JsonTypeInfo<T> type)
    {
        if (value is JsonText raw)
            json.WriteRawValue(raw.Text, skipInputValidation: true);
        else
            JsonSerializer.Serialize(json, value, type);
    }

    /// <summary>Writes an addition, or without a value, a removal.</summary>
    private static void WriteOperation(Utf8JsonWriter json, string path, Action? writeValue)
    {
        json.WriteStartObject();
        json.WriteString("op", writeValue is null ? "remove" : "add");
        json.WriteString("path", path);
        if (writeValue is not null)
        {
            json.WritePropertyName("value");
            writeValue();
        }

        json.WriteEndObject();
    }

    private void WriteChanges(Utf8JsonWriter json, string member, JsonTypeInfo<T> type, Section<T> earlier)
    {
        Dictionary<string, T> rest = new(StringComparer.Ordinal);
        earlier.Entries.ForEach(entry => rest[entry.Name] = entry.Value);
        foreach ((string name, T value) in entries)
        {
            if (rest.Remove(name, out T? before) && EqualityComparer<T>.Default.Equals(before, value))
                continue;
            // The keys of a cursor grow with every iteration that has a step.
            if (value is string[] keys && before is string[] known && keys.AsSpan().StartsWith(known))
                Array.ForEach(keys[known.Length..], key =>
                    WriteOperation(json, $"{PathOf(name)}/-", () => json.WriteStringValue(key))
                );
            else
                WriteOperation(json, PathOf(name), () => WriteValue(json, value, type));
        }

        foreach (string name in rest.Keys)
            WriteOperation(json, PathOf(name), writeValue: null);

        string PathOf(string name) =>
            $"/{member}/{name.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal)}";
    }

    private int IndexOf(string name) => entries.FindIndex(entry => entry.Name == name);
}
