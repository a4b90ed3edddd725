using System.Text.Json.Nodes;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>An operation of the OpenAPI document.</summary>
internal sealed record Operation(string Method, string Path, JsonNode Node)
{
    public string Id => Node.Text("operationId")!;

    public string Title => Node.Text("summary")!;

    public string Topic => Node["tags"]![0]!.GetValue<string>();

    /// <summary>The operation's address, relative to the folder of the topic pages.</summary>
    public string Link => $"{Topic}.md#{ApiDocument.Anchor(Title)}";

    public bool IsPublic => Node["security"] is JsonArray { Count: 0 };

    /// <summary>The roles of which a token needs one. The list is empty if any token suffices.</summary>
    public string[] Roles =>
        [.. Node.Items("security").SelectMany(option => option.Items("token")).Select(role => role.GetValue<string>())];

    public IEnumerable<JsonNode> Parameters => Node.Items("parameters").Select(ApiDocument.Resolve);

    public JsonNode? Body => Node["requestBody"]?["content"]!["application/json"];

    public IEnumerable<Example> Examples =>
        Node.Members("x-example-calls").Select(call => new Example(this, call.Name, call.Value));
}
