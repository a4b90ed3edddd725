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

    public void Write(Utf8JsonWriter json, string member, JsonTypeInfo<T> type)
    {
        if (entries.IsEmpty)
            return;
        json.WriteStartObject(member);
        foreach ((string name, T value) in entries)
        {
            json.WritePropertyName(name);
            if (value is JsonText raw)
                json.WriteRawValue(raw.Text, skipInputValidation: true);
            else
                JsonSerializer.Serialize(json, value, type);
        }

        json.WriteEndObject();
    }

    private int IndexOf(string name) => entries.FindIndex(entry => entry.Name == name);
}
