using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// Serializes an enum as a snake_case string. An unknown value from a newer server is read as the enum's default value.
/// </summary>
internal sealed class SnakeCaseEnumConverter<T> : JsonConverter<T>
    where T : struct, Enum
{
    public static T Parse(string? word) =>
        Enum.TryParse(word?.Replace("_", "", StringComparison.Ordinal), ignoreCase: true, out T value) ? value : default;

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Parse(reader.GetString());

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WriteStringValue(
            JsonNamingPolicy.SnakeCaseLower.ConvertName(
                Enum.GetName(value) ?? throw new JsonException($"{value} is not a {typeof(T).Name}.")
            )
        );
}
