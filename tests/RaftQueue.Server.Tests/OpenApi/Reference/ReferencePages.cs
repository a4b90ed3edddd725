using System.Text.Json.Nodes;
using Microsoft.AspNetCore.WebUtilities;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>Generates the HTTP API reference: an entry page, one page per topic, and a page of shared schemas.</summary>
internal static class ReferencePages
{
    private const string Notice =
        "<!-- Generated from src/RaftQueue.Server/OpenApi/v1.json. Edit that file, and run `make docs`. -->\n\n";

    private static readonly (string Task, string Operation, string Example, string Explanation)[] CoreOperations =
    [
        ("Enqueue", "enqueue", "enqueue", "Add a job to a queue."),
        ("Lease", "lease", "lease", "Reserve a job for a worker."),
        ("Ack", "ack", "ack", "Report that the job succeeded."),
        ("Schedule", "enqueue", "schedule", "Run a job later, or [repeatedly](http-api/schedules.md)."),
        (
            "Unique-by",
            "putQueue",
            "unique-by",
            "Deduplicate jobs by payload fields, or [by a key](http-api/enqueue.md#example-enqueue-a-unique-job)."
        ),
    ];

    private static List<JsonNode> Topics => ApiDocument.Root.Items("tags");

    /// <summary>Returns the text of each page by its path in <c>docs</c>.</summary>
    public static Dictionary<string, string> Generate() =>
        Topics
            .Select(topic => (Path: $"http-api/{topic.Text("name")}.md", Text: TopicPage(topic)))
            .Append((Path: "http-api/schemas.md", Text: SchemaPage()))
            .Append((Path: "http-api.md", Text: EntryPage()))
            .ToDictionary(page => page.Path, page => $"{Notice}{page.Text.TrimEnd()}\n", StringComparer.Ordinal);

    private static IEnumerable<Operation> OperationsOf(JsonNode topic) =>
        ApiDocument.Operations.Where(operation => operation.Topic == topic.Text("name"));

    private static string Lines<T>(IEnumerable<T> items, Func<T, string> line) => string.Join('\n', items.Select(line));

    private static string EntryPage()
    {
        string[] introduction = ApiDocument.Root["info"]!.Text("description")!.Split("\n\n## ");
        IEnumerable<string> sections = introduction[1..].Select(section => section.Split('\n')[0]);
        string core = Lines(CoreOperations, row =>
        {
            Operation operation = ApiDocument.Operations.Single(operation => operation.Id == row.Operation);
            string link = operation.Examples.Single(example => example.Name == row.Example).Link;
            return $"| [{row.Task}](http-api/{link}) | `{operation.Method} {operation.Path}` | {row.Explanation} |";
        });
        return $"""
            # HTTP API reference

            {introduction[0]} Every node serves the same description as an OpenAPI 3.1 document at `/openapi/v1.json`.

            ## Core operations

            | Operation | Request | Purpose |
            | --- | --- | --- |
            {core}

            - **[All operations](#all-operations):** {string.Join(", ", Topics.Select(topic => TopicLink(topic, "http-api/")))}
            - **Conventions:** {string.Join(", ", sections.Select(title => $"[{title}](#{ApiDocument.Anchor(title)})"))}
            - **Objects:** [Schemas](http-api/schemas.md)

            ## {string.Join("\n\n## ", introduction[1..])}

            ## All operations

            Every operation has an example, which a test runs against a single node. The examples build on each other in the
            order below, starting from an empty cluster. Your IDs, lease tokens and times will differ, and the server does not
            indent its responses.

            {Lines(Topics, topic => $"### {TopicLink(topic, "http-api/")}\n\n{Index(topic, "http-api/")}")}
            """;
    }

    private static string TopicLink(JsonNode topic, string folder) =>
        $"[{topic.Text("x-displayName")}]({folder}{topic.Text("name")}.md)";

    private static string Index(JsonNode topic, string folder) =>
        "| Operation | Request |\n| --- | --- |\n"
        + Lines(OperationsOf(topic), operation =>
            $"| [{operation.Title}]({folder}{operation.Link}) | `{operation.Method} {operation.Path}` |"
        )
        + "\n";

    private static string TopicPage(JsonNode topic)
    {
        IEnumerable<string> guides = topic
            .Items("x-guides")
            .Select(path =>
                $"[{File.ReadLines(Path.Combine(ApiDocument.Docs, $"{path}")).First().TrimStart('#', ' ')}](../{path})"
            );
        string page = $"""
            # {topic.Text("x-displayName")}

            [HTTP API reference](../http-api.md) › {topic.Text("x-displayName")}

            {topic.Text("description")}

            See also: {string.Join(" · ", guides)}

            {Index(topic, "")}
            {string.Concat(OperationsOf(topic).Select(Section))}
            """;
        return page.Replace($"]({topic.Text("name")}.md#", "](#", StringComparison.Ordinal);
    }

    private static string SchemaPage() =>
        $"""
            # Schemas

            [HTTP API reference](../http-api.md) › Schemas

            These objects appear in responses, or in several requests. In a response, a required field is always present, and
            other fields are omitted if they have no value.

            {string.Join(" · ", SchemaText.Shared.Select(schema => SchemaText.Link(schema.Name)))}

            {string.Concat(SchemaText.Shared.Select(schema => $"## {schema.Name}\n\n{SchemaText.Table(schema.Value)}"))}
            """.Replace("](schemas.md#", "](#", StringComparison.Ordinal);

    private static string Section(Operation operation)
    {
        string access = operation switch
        {
            { IsPublic: true } => "No token is required.",
            { Roles: [] } => "**Role:** any",
            _ => $"**Role:** {string.Join(" or ", operation.Roles.Select(role => $"`{role}`"))}",
        };
        var text = new StringBuilder($"## {operation.Title}\n\n```http\n{operation.Method} {operation.Path}\n```\n\n");
        text.Append($"{operation.Node.Text("description")}\n\n{access}\n\n");
        if (operation.Examples.Skip(1).Any())
            text.Append($"**Examples:** {string.Join(" · ", operation.Examples.Select(Link))}\n\n");
        if (operation.Parameters.Any())
        {
            text.Append("### Parameters\n\n| Name | In | Type | Description |\n| --- | --- | --- | --- |\n");
            text.AppendJoin("", operation.Parameters.Select(ParameterRow)).Append('\n');
        }

        if (operation.Body?["schema"] is { } body)
            text.Append("### Request body\n\n").Append(SchemaText.RequestBody(operation, body));
        return text.Append(Responses(operation)).AppendJoin("", operation.Examples.Select(ExampleSection)).ToString();
    }

    private static string ParameterRow(JsonNode parameter) =>
        SchemaText.Row(
            parameter.Text("name")!,
            $"{parameter.Text("in")} | {SchemaText.Type(parameter["schema"]!)}",
            parameter.Text("description"),
            parameter["schema"]!
        );

    /// <summary>An error has its own row only if the operation describes it. The entry page explains the others.</summary>
    private static string Responses(Operation operation)
    {
        var text = new StringBuilder("### Responses\n\n| Status | Body | Description |\n| --- | --- | --- |\n");
        string fields = "";
        List<string> commonErrors = [];
        foreach ((string status, JsonNode response) in operation.Node.Members("responses"))
        {
            if (status[0] != '2' && response["description"] is null)
            {
                commonErrors.Add(status);
                continue;
            }

            (string? mediaType, JsonNode? media) = response.Resolve().Members("content").FirstOrDefault();
            string body = mediaType switch
            {
                null => "none",
                "application/json" or "application/problem+json" => SchemaText.Type(media!["schema"]!),
                _ => $"`{mediaType}`",
            };
            string description = response.Text("description") ?? response.Resolve().Text("description")!;
            foreach ((string name, _) in SchemaText.Shared)
                description = description.Replace($"`{name}`", SchemaText.Link(name), StringComparison.Ordinal);
            text.Append($"| {status} | {body} | {description} |\n");
            if (media?["schema"]!["properties"] is JsonObject { Count: > 0 })
                fields = SchemaText.Table(media["schema"]!);
        }

        return $"{text}\n{fields}[Common errors](../http-api.md#errors): {string.Join(", ", commonErrors)}.\n\n";
    }

    private static string ExampleSection(Example example)
    {
        string curl = example.Curl();
        string note = string.Join(' ', Placeholders(curl).Prepend(example.Call.Text("description")).OfType<string>());
        string response = example.Response switch
        {
            null => "",
            JsonValue text => $"```text\n{text}\n```\n\n",
            JsonNode json => $"```json\n{Example.Format(json)}\n```\n\n",
        };
        return $"### {example.Heading}\n\n{(note == "" ? "" : $"{note}\n\n")}```sh\n{curl}\n```\n\n"
            + $"Response{(example.IsShortened ? " (shortened)" : "")}: "
            + $"`{example.Status} {ReasonPhrases.GetReasonPhrase(example.Status)}`\n\n{response}";
    }

    /// <summary>Names the earlier example that returned each ID or lease token in a command.</summary>
    private static IEnumerable<string?> Placeholders(string curl) =>
        from match in Example.Identifier().Matches(curl)
        let source = ApiDocument
            .Operations.SelectMany(operation => operation.Examples)
            .First(example => $"{example.Response}".Contains($"\"{match.Value}\"", StringComparison.Ordinal))
        let kind = match.Value.Contains('.', StringComparison.Ordinal) ? "lease token" : "ID"
        select $"Replace the {kind} with your own, for example from {Link(source)}.";

    private static string Link(Example example) => $"[{example.Title ?? example.Operation.Title}]({example.Link})";
}
