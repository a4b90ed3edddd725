using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>
/// An entry of an operation's <c>x-example-calls</c>, which has the parameters and the status code. The bodies are the standard
/// OpenAPI <c>examples</c> of the same name, so that other tools show them too.
/// </summary>
internal sealed partial record Example(Operation Operation, string Name, JsonNode Call)
{
    public const string BaseUrl = "http://127.0.0.1:8001";
    private const int Width = 90;
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public string? Title => Call.Text("summary");

    public string Heading => Title is null ? "Example" : $"Example: {Title}";

    public string Link => Title is null ? Operation.Link : $"{Operation.Topic}.md#{ApiDocument.Anchor(Heading)}";

    public int Status => Call["status"]!.GetValue<int>();

    /// <summary>Whether the documented response omits fields, items or lines.</summary>
    public bool IsShortened => Call["shortened"]?.GetValue<bool>() ?? false;

    public string? MediaType => Content.Name;

    public bool IsStream => MediaType == "text/event-stream";

    public bool IsFile => MediaType == "application/octet-stream";

    public JsonNode? Response => Content.Value?["examples"]?[Name]?["value"];

    private (string? Name, JsonNode? Value) Content =>
        Operation.Node["responses"]![$"{Status}"]!.Resolve().Members("content").FirstOrDefault();

    /// <summary>Matches a job ID, an operation ID or a lease token, which a reader must replace with a real one.</summary>
    [GeneratedRegex(@"\b0[0-9a-z]{25}(?:\.[0-9a-z]+)?\b", RegexOptions.NonBacktracking)]
    public static partial Regex Identifier();

    public string Curl()
    {
        string path = Operation.Path;
        List<string> query = [];
        List<string> lines = Operation.IsPublic ? [] : ["-H \"Authorization: Bearer $RAFTQUEUE_TOKEN\""];
        foreach ((string name, JsonNode value) in Call.Members("parameters"))
        {
            string? place = Operation.Parameters.Single(parameter => parameter.Text("name") == name).Text("in");
            if (place == "path")
                path = path.Replace($"{{{name}}}", $"{value}", StringComparison.Ordinal);
            else if (place == "query")
                query.Add($"{name}={value}");
            else
                lines.Add($"-H '{name}: {value}'");
        }

        JsonNode? body = Operation.Body?["examples"]?[Name]?["value"];
        if (body is not null)
            lines.AddRange("-H 'Content-Type: application/json'", $"-d '{Format(body, "  ")}'");
        if (IsFile)
            lines.Add("-o raftqueue.backup");
        string url = BaseUrl + path + (query.Count > 0 ? $"?{string.Join('&', query)}" : "");
        string method = Operation.Method == (body is null ? "GET" : "POST") ? "" : $"-X {Operation.Method} ";
        lines.Insert(0, $"curl {(IsStream ? "-N " : "")}{method}{(url.AsSpan().ContainsAny('?', '*') ? $"'{url}'" : url)}");
        return string.Join(" \\\n  ", lines);
    }

    /// <summary>Formats JSON with each object or array on one line if it fits.</summary>
    public static string Format(JsonNode? node, string indent = "", int column = 0)
    {
        string line = OneLine(node);
        if (node is null or JsonValue || indent.Length + column + line.Length <= Width)
            return line;
        string inner = indent + "  ";
        IEnumerable<string> members = node is JsonArray items
            ? items.Select(item => Format(item, inner))
            : node.AsObject().Select(field => $"\"{field.Key}\": {Format(field.Value, inner, field.Key.Length + 4)}");
        return $"{line[0]}\n{inner}{string.Join($",\n{inner}", members)}\n{indent}{line[^1]}";
    }

    private static string OneLine(JsonNode? node) =>
        node switch
        {
            JsonObject fields => $"{{{string.Join(", ", fields.Select(field => $"\"{field.Key}\": {OneLine(field.Value)}"))}}}",
            JsonArray items => $"[{string.Join(", ", items.Select(OneLine))}]",
            _ => node?.ToJsonString(Unescaped) ?? "null",
        };
}
