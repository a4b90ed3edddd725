using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Client;

/// <summary>
/// Writes the queues of a lease request: <c>mail</c> as a name, and <c>mail=3</c> as a name with a weight. Queue names cannot
/// contain <c>=</c>.
/// </summary>
internal sealed class QueuesConverter : JsonConverter<IReadOnlyList<string>>
{
    public static string NameOf(string queue) => queue.Split('=')[0];

    public override IReadOnlyList<string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        throw new NotSupportedException("Lease requests cannot be deserialized.");

    public override void Write(Utf8JsonWriter writer, IReadOnlyList<string> value, JsonSerializerOptions options)
    {
        writer.WriteStartArray();
        foreach (string queue in value)
        {
            string name = NameOf(queue);
            if (
                name.Length == queue.Length
                || !int.TryParse(queue.AsSpan(name.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int weight)
            )
            {
                writer.WriteStringValue(queue);
                continue;
            }

            writer.WriteStartObject();
            writer.WriteString("name", name);
            writer.WriteNumber("weight", weight);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }
}
