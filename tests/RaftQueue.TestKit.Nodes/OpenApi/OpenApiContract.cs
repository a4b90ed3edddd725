using System.Text.Json;
using RaftQueue.Server.Hosting;

namespace RaftQueue.TestKit.Nodes;

/// <summary>Compares responses with the server's OpenAPI document. Each check returns the differences that it found.</summary>
public static class OpenApiContract
{
    private static readonly JsonElement Document = ReadDocument();
    private static readonly StrictSchemas Schemas = new(Document.GetProperty("components").GetProperty("schemas"));

    /// <summary>The path templates. OpenAPI gives literal paths precedence, so those with fewer parameters come first.</summary>
    private static readonly (string[] Segments, JsonElement Operations)[] Paths =
    [
        .. Document
            .GetProperty("paths")
            .EnumerateObject()
            .OrderBy(path => path.Name.Count('{'))
            .Select(path => (path.Name.Split('/'), path.Value)),
    ];

    /// <summary>Checks a response's status code, its media type and, unless <paramref name="json"/> is null, its body.</summary>
    public static IReadOnlyList<string> CheckResponse(HttpMethod method, string path, int status, string? mediaType, byte[]? json)
    {
        if (FindOperation(method, path) is not { } operation)
            return CheckUndocumentedRoute(path, status, mediaType, json);
        if (!operation.GetProperty("responses").TryGetProperty($"{status}", out JsonElement response))
            return [$"The status code {status} is not documented."];
        if (response.TryGetProperty("$ref", out JsonElement reference))
            response = reference.GetString()!.Split('/').Skip(1).Aggregate(Document, (parent, name) => parent.GetProperty(name));
        if (!response.TryGetProperty("content", out JsonElement content))
            return mediaType is null ? [] : ["The response is documented without a body."];
        if (mediaType is null || !content.TryGetProperty(mediaType, out JsonElement media))
            return [$"The media type '{mediaType}' is not documented."];
        return json is null ? [] : Schemas.Check(media.GetProperty("schema").GetRawText(), json);
    }

    /// <summary>Checks a JSON value against the schema with the given name in <c>components</c>.</summary>
    public static IReadOnlyList<string> CheckSchema(string name, byte[] json) =>
        Schemas.Check($$"""{"$ref":"#/components/schemas/{{name}}"}""", json);

    /// <summary>
    /// A route that the document omits must be rejected with a problem. The dashboard's files and the SQS endpoint
    /// (<c>POST /</c> and <c>POST /ACCOUNT/QUEUE</c>) are not part of the documented API.
    /// </summary>
    private static IReadOnlyList<string> CheckUndocumentedRoute(string path, int status, string? mediaType, byte[]? json)
    {
        if (status is 401 or 403 or 404 or 405 or 501 && mediaType == "application/problem+json")
            return json is null ? [] : CheckSchema("Problem", json);
        bool isSqs = path == "/" || (path.Split('/')[1] is { Length: 12 } account && account.All(char.IsAsciiDigit));
        return isSqs || path.StartsWith("/assets/", StringComparison.Ordinal) ? [] : ["The operation is not documented."];
    }

    private static JsonElement? FindOperation(HttpMethod method, string path)
    {
        string name = method == HttpMethod.Head ? "get" : method.Method.ToLowerInvariant();
        string[] segments = path.Split('/');
        foreach ((string[] template, JsonElement operations) in Paths)
        {
            bool matches =
                template.Length == segments.Length
                && template.Zip(segments).All(pair => pair.First.StartsWith('{') || pair.First == pair.Second);
            if (matches && operations.TryGetProperty(name, out JsonElement operation))
                return operation;
        }

        return null;
    }

    private static JsonElement ReadDocument()
    {
        using Stream stream = typeof(RaftQueueHost).Assembly.GetManifestResourceStream("RaftQueue.Server.OpenApi.v1.json")!;
        return JsonSerializer.Deserialize<JsonElement>(stream);
    }
}
