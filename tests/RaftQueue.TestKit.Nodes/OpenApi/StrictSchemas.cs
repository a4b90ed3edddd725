using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Json.Schema;

namespace RaftQueue.TestKit.Nodes;

/// <summary>
/// Validates JSON against the schemas of an OpenAPI 3.1 document, and also rejects fields and values that they do not declare.
/// The published response schemas allow both, so that generated clients keep working when a later version adds one.
/// </summary>
public sealed class StrictSchemas
{
    private const string ComponentsUri = "https://raftqueue.invalid/components";

    /// <summary>
    /// The number of items that are validated in each top-level array. Some tests receive thousands of similar jobs, and
    /// validating all of them would dominate their running time.
    /// </summary>
    private const int MaxItems = 10;

    // A payload may be nested 64 levels deep, and a response adds its own levels.
    private static readonly JsonSerializerOptions BodyOptions = new() { MaxDepth = 128 };
    private static readonly EvaluationOptions Quick = new() { RequireFormatValidation = true };
    private static readonly EvaluationOptions Detailed = new()
    {
        RequireFormatValidation = true,
        OutputFormat = OutputFormat.Hierarchical,
    };

    private readonly BuildOptions _options = new() { Dialect = Dialect.Draft202012, SchemaRegistry = new SchemaRegistry() };
    private readonly ConcurrentDictionary<string, JsonSchema> _compiled = new(StringComparer.Ordinal);
    private readonly Lock _buildLock = new();

    /// <param name="components">The document's <c>components/schemas</c> object.</param>
    public StrictSchemas(JsonElement components)
    {
        JsonObject definitions = Parse(components.GetRawText());
        foreach ((_, JsonNode? schema) in definitions)
            CloseChildren(schema!.AsObject());
        Build(new JsonObject { ["$id"] = ComponentsUri, ["$defs"] = definitions });
    }

    /// <summary>Returns the violations of <paramref name="schemaText"/>, which is compiled on first use.</summary>
    public IReadOnlyList<string> Check(string schemaText, byte[] json)
    {
        JsonSchema schema = _compiled.GetOrAdd(schemaText, text => Build(Close(Parse(text))));
        JsonElement body = ReadSample(json);
        if (schema.Evaluate(body, Quick).IsValid)
            return [];
        return [.. Describe(schema.Evaluate(body, Detailed)).DefaultIfEmpty("The body is invalid.")];
    }

    private static JsonElement ReadSample(byte[] json)
    {
        JsonNode? body = JsonSerializer.Deserialize<JsonNode>(json, BodyOptions);
        foreach ((_, JsonNode? value) in body as JsonObject ?? [])
        {
            if (value is JsonArray { Count: > MaxItems } items)
                items.RemoveRange(MaxItems, items.Count - MaxItems);
        }

        return JsonSerializer.SerializeToElement(body, BodyOptions);
    }

    private static JsonObject Parse(string text) =>
        JsonNode
            .Parse(
                text.Replace("\"x-extensible-enum\"", "\"enum\"", StringComparison.Ordinal)
                    .Replace("#/components/schemas/", $"{ComponentsUri}#/$defs/", StringComparison.Ordinal)
            )!
            .AsObject();

    /// <summary>
    /// Forbids undeclared fields in the value that the schema describes. Definitions and the branches of <c>allOf</c> are not
    /// closed themselves, because each may declare only some of a value's fields.
    /// </summary>
    private static JsonObject Close(JsonObject schema)
    {
        if (schema.Any(keyword => keyword.Key is "properties" or "$ref" or "allOf" or "anyOf" or "oneOf"))
            schema["unevaluatedProperties"] = false;
        CloseChildren(schema);
        return schema;
    }

    private static void CloseChildren(JsonObject schema)
    {
        foreach ((string keyword, JsonNode? value) in schema)
        {
            switch (keyword, value)
            {
                case ("properties", JsonObject properties):
                    foreach ((_, JsonNode? property) in properties)
                        Close(property!.AsObject());
                    break;
                case ("items" or "additionalProperties", JsonObject child):
                    Close(child);
                    break;
                case ("allOf" or "anyOf" or "oneOf", JsonArray branches):
                    foreach (JsonNode? branch in branches)
                        CloseChildren(branch!.AsObject());
                    break;
            }
        }
    }

    /// <summary>
    /// Lists the innermost errors. When a subschema fails, all of its fields count as unevaluated, so undeclared fields are
    /// reported only if the object has no other error.
    /// </summary>
    private static IEnumerable<string> Describe(EvaluationResults results)
    {
        ILookup<bool, EvaluationResults> failed = (results.Details ?? [])
            .Where(detail => !detail.IsValid)
            .ToLookup(detail => detail.EvaluationPath.ToString().EndsWith("/unevaluatedProperties", StringComparison.Ordinal));
        if (failed[false].Any())
            return failed[false].SelectMany(Describe);
        if (failed[true].Any())
            return failed[true].Select(detail => $"{detail.InstanceLocation}: The field is not documented.");
        return results.Errors?.Select(error => $"{results.InstanceLocation}: {error.Value}") ?? [];
    }

    private JsonSchema Build(JsonObject schema)
    {
        // Tests run in parallel, and each build modifies the shared registry.
        lock (_buildLock)
            return JsonSchema.Build(JsonSerializer.SerializeToElement(schema), _options);
    }
}
