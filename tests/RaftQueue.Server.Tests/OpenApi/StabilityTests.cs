using System.Text.Json.Nodes;
using RaftQueue.Server.Tests.OpenApi.Reference;

namespace RaftQueue.Server.Tests.OpenApi;

/// <summary>Checks that the OpenAPI document promises no more than docs/reference/compatibility.md.</summary>
public sealed class StabilityTests
{
    [Fact]
    public void NoResponseHasAClosedEnumeration() =>
        Assert.Empty(
            from path in ApiDocument.Root.Members("paths")
            from method in path.Value.AsObject()
            from schema in Reachable(method.Value!["responses"], [])
            where schema["enum"] is not null
            select schema.GetPath()
        );

    [Fact]
    public void TheDescriptionOfEveryUnstablePartSaysSo() =>
        Assert.Empty(
            from part in Reachable(ApiDocument.Root, [])
            where part.ContainsKey("x-unstable") != $"{part["description"]}".StartsWith("**Unstable.**", StringComparison.Ordinal)
            select part.GetPath()
        );

    private static IEnumerable<JsonObject> Reachable(JsonNode? node, HashSet<JsonNode> visited) =>
        node switch
        {
            JsonArray items => items.SelectMany(item => Reachable(item, visited)),
            JsonObject part when visited.Add(part) =>
            [
                part,
                .. Reachable(part.Resolve(), visited),
                .. part.SelectMany(member => Reachable(member.Value, visited)),
            ],
            _ => [],
        };
}
