using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftQueue.Server.Tests.Support;

namespace RaftQueue.Server.Tests.OpenApi.Reference;

/// <summary>The OpenAPI document in the working tree, arranged in the order of the reference pages.</summary>
internal static partial class ApiDocument
{
    public static readonly string Docs = Path.Combine(SourceTree.Root, "docs");

    public static readonly JsonNode Root = JsonNode.Parse(
        File.ReadAllText(Path.Combine(SourceTree.Root, "src", "RaftQueue.Server", "OpenApi", "v1.json"))
    )!;

    /// <summary>
    /// The operations by topic. Within a topic, PUT comes first and DELETE last, so that the examples create a resource before
    /// they use it.
    /// </summary>
    public static readonly Operation[] Operations =
    [
        .. from path in Root.Members("paths")
        from method in path.Value.AsObject()
        let operation = new Operation(method.Key.ToUpperInvariant(), path.Name, method.Value!)
        orderby Root.Items("tags").FindIndex(tag => tag.Text("name") == operation.Topic), operation.Method
            != "PUT", operation.Method == "DELETE"
        select operation,
    ];

    public static string? Text(this JsonNode node, string name) => node[name]?.GetValue<string>();

    public static List<JsonNode> Items(this JsonNode node, string name) => [.. node[name]?.AsArray().OfType<JsonNode>() ?? []];

    public static IEnumerable<(string Name, JsonNode Value)> Members(this JsonNode node, string name) =>
        node[name]?.AsObject().Select(member => (member.Key, member.Value!)) ?? [];

    /// <summary>Returns the target of a <c>$ref</c>, or the node itself if it is not a reference.</summary>
    public static JsonNode Resolve(this JsonNode node) =>
        node.Text("$ref")?.Split('/').Skip(1).Aggregate(Root, (parent, name) => parent[name]!) ?? node;

    /// <summary>Returns the anchor that GitHub gives a heading.</summary>
    public static string Anchor(string heading) => Punctuation().Replace(heading.ToLowerInvariant(), "").Replace(' ', '-');

    [GeneratedRegex(@"[^\w\- ]", RegexOptions.NonBacktracking)]
    private static partial Regex Punctuation();
}
