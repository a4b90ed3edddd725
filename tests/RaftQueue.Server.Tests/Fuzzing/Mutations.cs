using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.OpenApi.Reference;

namespace RaftQueue.Server.Tests.Fuzzing;

/// <summary>A JSON document in which the value at a pointer is <see cref="Mutations.Marker"/>.</summary>
internal sealed record Template(string Pointer, JsonNode Document)
{
    public string With(string json) => Document.ToJsonString().Replace($"\"{Mutations.Marker}\"", json, StringComparison.Ordinal);
}

/// <summary>Lists the positions in a request, and the values to try in each of them.</summary>
internal static class Mutations
{
    public const string Marker = "@value";

    /// <summary>JSON texts.</summary>
    public static readonly string[] Values =
    [
        .. """null "" [] {} [null] [""] [{}] {"":""} {"a":null} true "a" "#" "\u0000" "\ud800" {"\udc00":1}""".Split(' '),
        .. "0 -1 1 0.5 1e-400 1e400 2147483648 3155760000000 9223372036854775807 -9223372036854775808".Split(' '),
        "\"9223372036854775807\"",
        "\"0001-01-01T00:00:00+23:59\"",
        "\"9999-12-31T23:59:59.999-23:59\"",
        $"\"{new string('é', 600)}\"",
    ];

    /// <summary>Percent-encoded texts for paths, queries, forms and headers.</summary>
    public static readonly string[] Texts =
    [
        "",
        .. "null true a %20 %01 %22 %2C %2F * _ - 1-1 1.1 %ED%A0%80 %FF %C3%A9 0 -1 1 1e400 2147483648".Split(' '),
        .. "9223372036854775807 -9223372036854775808 18446744073709551616".Split(' '),
        "0001-01-01T00:00:00%2B23:59",
        "9999-12-31T23:59:59.999-23:59",
        new string('0', 26),
        new string('z', 26),
        new string('a', 2000),
    ];

    /// <summary>Returns a template for every value of a document.</summary>
    public static IEnumerable<Template> Of(JsonNode valid) =>
        (
            valid switch
            {
                JsonObject members => members.SelectMany(member => InObject(members, member.Key, Of(member.Value!))),
                JsonArray items => InArray(Of(items[0]!)),
                _ => [],
            }
        ).Prepend(new Template("", Marker));

    /// <summary>Returns a template for every value that a schema describes, whether or not the document has it.</summary>
    public static IEnumerable<Template> Of(JsonNode schema, JsonNode? valid)
    {
        List<Template> all = [new("", Marker)];
        foreach (JsonNode part in PartsOf(schema))
        {
            if (part["items"] is { } item)
                all.AddRange(InArray(Of(item, (valid as JsonArray)?[0])));
            JsonObject parent = valid as JsonObject ?? RequiredMembers(schema);
            if (part["additionalProperties"] is JsonObject entry)
                all.AddRange(InObject(parent, "a", Of(entry, null)));
            foreach ((string name, JsonNode member) in part.Members("properties"))
                all.AddRange(InObject(parent, name, Of(member, parent[name] ?? ExampleOf(name))));
        }

        return all.DistinctBy(template => template.Pointer, StringComparer.Ordinal);
    }

    public static JsonNode? BodyOf(Example example) => example.Operation.Body?["examples"]?[example.Name]?["value"];

    private static IEnumerable<JsonNode> PartsOf(JsonNode schema) =>
        ((string[])["allOf", "oneOf", "anyOf"]).SelectMany(schema.Resolve().Items).SelectMany(PartsOf).Prepend(schema.Resolve());

    private static JsonNode? ExampleOf(string member) =>
        ApiDocument
            .Operations.SelectMany(operation => operation.Examples)
            .Select(example => BodyOf(example)?[member])
            .FirstOrDefault(value => value is not null);

    private static JsonObject RequiredMembers(JsonNode schema)
    {
        string[] required = [.. PartsOf(schema).SelectMany(part => part.Items("required")).Select(name => $"{name}")];
        var members = new JsonObject();
        foreach ((string name, JsonNode member) in PartsOf(schema).SelectMany(part => part.Members("properties")))
        {
            if (required.Contains(name, StringComparer.Ordinal))
                members[name] = (member.Resolve()["enum"]?[0] ?? member.Resolve()["minimum"])?.DeepClone() ?? "a";
        }

        return members;
    }

    private static IEnumerable<Template> InArray(IEnumerable<Template> items) =>
        items.Select(item => new Template($"/0{item.Pointer}", new JsonArray(item.Document.DeepClone())));

    private static IEnumerable<Template> InObject(JsonObject parent, string name, IEnumerable<Template> values) =>
        values.Select(value =>
        {
            JsonNode copy = parent.DeepClone();
            copy[name] = value.Document.DeepClone();
            return new Template($"/{name}{value.Pointer}", copy);
        });
}
