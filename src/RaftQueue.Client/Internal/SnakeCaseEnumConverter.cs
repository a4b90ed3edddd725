using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// Serializes an enum as a snake_case string. A value from a newer server is read as the member <c>Unknown</c>. That member is
/// written like any other, so the server rejects it with the field's name, and the rest of a shared batch is unaffected.
/// </summary>
internal sealed class SnakeCaseEnumConverter<T> : JsonConverter<T>
    where T : struct, Enum
{
    private static readonly T Unknown = Enum.Parse<T>(nameof(Unknown));

    public static T Parse(string? word) =>
        Enum.TryParse(word?.Replace("_", "", StringComparison.Ordinal), ignoreCase: true, out T value) ? value : Unknown;

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Parse(reader.GetString());

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WriteStringValue(
            JsonNamingPolicy.SnakeCaseLower.ConvertName(
                Enum.GetName(value) ?? throw new JsonException($"{value} is not a {typeof(T).Name}.")
            )
        );
}
