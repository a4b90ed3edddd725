using System.Globalization;
using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>Renders schemas as Markdown. Each named object schema has one table, and all other uses link to it.</summary>
internal static class SchemaText
{
    /// <summary>The maximum of most durations. The introduction states it once.</summary>
    private const long HundredYearsMs = 3_155_760_000_000;

    /// <summary>The links to the schemas whose tables are part of the first operation that takes them as its body.</summary>
    private static readonly Dictionary<string, string> RequestLinks = FindRequestSchemas();

    /// <summary>The schemas of the shared page, sorted by name.</summary>
    public static IEnumerable<(string Name, JsonNode Value)> Shared =>
        ApiDocument.Root["components"]!
            .Members("schemas")
            .Where(schema => HasTable(schema.Value) && !RequestLinks.ContainsKey(schema.Name))
            .OrderBy(schema => schema.Name, StringComparer.Ordinal);

    public static string Link(string name) =>
        $"[{name}]({RequestLinks.GetValueOrDefault(name) ?? $"schemas.md#{ApiDocument.Anchor(name)}"})";

    public static string RequestBody(Operation operation, JsonNode schema)
    {
        if (schema.Resolve().Items("oneOf") is [_, ..] forms)
            return $"{Type(schema)}.\n\n"
                + string.Concat(forms.Select(form => $"#### {NameOf(form)}\n\n{Table(form.Resolve())}"));
        return IsShownAt(schema, operation.Link) ? Table(schema.Resolve(), operation.Link) : $"The fields of {Type(schema)}.\n\n";
    }

    /// <param name="place">The link to the table. Schemas that link there are expanded instead.</param>
    public static string Table(JsonNode schema, string? place = null)
    {
        string text = schema.Text("description") is { } description ? $"{description}\n\n" : "";
        if (schema.Items("allOf") is [.. var bases, JsonNode own])
        {
            text += $"It has the fields of {string.Join(" and ", bases.Select(Type))}, and those below. ";
            return $"{text}Always present: {Codes(own.Items("required"))}.\n\n{Table(own)}";
        }

        if (schema["items"] is { } items)
            return $"{text}It is an array of objects with these fields:\n\n{Table(items)}";
        return $"{text}| Field | Type | Description |\n| --- | --- | --- |\n{string.Concat(Rows(schema, "", place))}\n";
    }

    /// <summary>Returns the table row for a field or a parameter.</summary>
    public static string Row(string name, string type, string? description, JsonNode schema)
    {
        Assert.False(description is null, $"'{name}' at {schema.GetPath()} has no description.");

        // The default of a body field ends its description, because client generators misread the keyword `default`.
        string[] parts = description.Split(" Default: ", 2);
        string[] sentences = [parts[0], .. Constraints(schema.Resolve()), .. parts[1..].Select(value => $"Default: {value}")];
        return $"| `{name}` | {type} | {string.Join(' ', sentences)} |\n";
    }

    public static string Type(JsonNode schema) => Type(schema, place: null);

    private static string Type(JsonNode schema, string? place)
    {
        if (!IsShownAt(schema, place))
            return Link(NameOf(schema)!);
        schema = schema.Resolve();
        if (schema.Items("oneOf").Concat(schema.Items("anyOf")).ToList() is [_, ..] options)
            return string.Join(" or ", options.Select(Type));
        if (schema["type"] is JsonArray types)
            return string.Join(" or ", types);
        if (schema["items"] is { } items)
            return $"array of {Type(items, place)}";
        if (schema["additionalProperties"] is JsonObject values)
            return $"map of {Type(values)}";
        if (schema.Text("format") == "date-time")
            return "timestamp";
        return schema.Text("type") ?? (schema["enum"] is null ? "any JSON" : "string");
    }

    private static IEnumerable<string> Rows(JsonNode schema, string prefix, string? place)
    {
        if (!IsShownAt(schema, place))
            return [];
        schema = schema.Resolve();
        if (schema["items"] is { } items)
            return Rows(items, $"{prefix}[]", place);
        if (schema["additionalProperties"] is JsonObject values)
            return Rows(values, $"{prefix}.*", place);
        return
        [
            .. schema.Items("oneOf").SelectMany(option => Rows(option, prefix, place)),
            .. schema.Members("properties").SelectMany(field => FieldRows(field.Name, field.Value)),
        ];

        IEnumerable<string> FieldRows(string name, JsonNode field)
        {
            string path = prefix == "" ? name : $"{prefix}.{name}";
            string required = schema.Items("required").Exists(item => $"{item}" == name) ? ", required" : "";
            string? description = field.Text("description") ?? field.Resolve().Text("description");
            return [Row(path, Type(field, place) + required, description, field), .. Rows(field, path, place)];
        }
    }

    private static IEnumerable<string> Constraints(JsonNode schema)
    {
        JsonNode value = schema["items"]?.Resolve() ?? schema;
        string?[] constraints =
        [
            value.Items("x-extensible-enum") is [_, ..] known ? $"Values: {Codes(known)}." : null,
            value["enum"] is null ? null : $"Values: {Codes(value.Items("enum"))}.",
            Range("Range", schema["minimum"], (long?)schema["maximum"] == HundredYearsMs ? null : schema["maximum"]),
            Range("Items", schema["minItems"], schema["maxItems"] ?? schema["maxProperties"]),
            Range(value == schema ? "Length" : "Item length", value["minLength"], value["maxLength"]),
            value["pattern"] is { } pattern ? $"Pattern: `{pattern}`." : null,
            schema["default"] is { } fallback ? $"Default: `{fallback}`." : null,
        ];
        return constraints.OfType<string>();
    }

    private static string? Range(string label, JsonNode? minimum, JsonNode? maximum) =>
        ((long?)minimum, (long?)maximum) switch
        {
            (null or 0, null) => null,
            (long low, null) => string.Create(CultureInfo.InvariantCulture, $"{label}: at least {low:N0}."),
            (null, long high) => string.Create(CultureInfo.InvariantCulture, $"{label}: up to {high:N0}."),
            (long low, long high) => string.Create(CultureInfo.InvariantCulture, $"{label}: {low:N0} to {high:N0}."),
        };

    private static string Codes(IEnumerable<JsonNode> values) => string.Join(", ", values.Select(value => $"`{value}`"));

    private static string? NameOf(JsonNode schema) => schema.Text("$ref")?.Split('/')[^1];

    private static bool HasTable(JsonNode schema) =>
        (schema["properties"] ?? schema["allOf"] ?? schema["items"]?["properties"]) is not null;

    private static bool IsShownAt(JsonNode schema, string? place) =>
        NameOf(schema) is not { } name
        || !HasTable(schema.Resolve())
        || (RequestLinks.TryGetValue(name, out string? link) && link == place);

    private static Dictionary<string, string> FindRequestSchemas()
    {
        var links = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (Operation operation in ApiDocument.Operations)
        {
            if (operation.Body?["schema"] is not { } body)
                continue;
            foreach (string form in body.Resolve().Items("oneOf").Select(NameOf).OfType<string>())
                links.TryAdd(form, $"{operation.Topic}.md#{ApiDocument.Anchor(form)}");

            // A body such as Acks only wraps a list, so the schema of its items is shown with it.
            IEnumerable<JsonNode> items = body.Resolve()
                .Members("properties")
                .Select(field => field.Value["items"])
                .OfType<JsonNode>();
            foreach (string name in items.Prepend(body).Select(NameOf).OfType<string>())
                links.TryAdd(name, operation.Link);
        }

        return links;
    }
}
