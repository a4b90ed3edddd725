using System.Text.Json.Nodes;

namespace RaftQueue.Primitives;

/// <summary>Helpers for building JSON without reflection, which the native executable does not support.</summary>
public static class JsonNodeExtensions
{
    public static JsonArray ToJsonArray<T>(this IEnumerable<T> items, Func<T, JsonNode?> selector) =>
        new([.. items.Select(selector)]);

    /// <summary>Removes the null members of all objects in the tree, apart from those named <paramref name="except"/>.</summary>
    public static void RemoveNullMembers(this JsonNode node, string? except = null)
    {
        if (node is JsonArray items)
        {
            foreach (JsonNode? item in items)
                item?.RemoveNullMembers(except);
        }
        else if (node is JsonObject members)
        {
            foreach ((string name, JsonNode? value) in members.ToArray())
            {
                if (value is null && name != except)
                    members.Remove(name);
                value?.RemoveNullMembers(except);
            }
        }
    }
}
