using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Contracts;

/// <summary>Serializes infrequent responses, for which building a tree of JSON nodes is fast enough.</summary>
internal static class JsonReply
{
    private static readonly JsonSerializerOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Omits null members, except a shard's <c>leader</c>, which the API reports as null if it is unknown.</summary>
    public static byte[] Write(JsonObject reply)
    {
        reply.RemoveNullMembers(except: "leader");
        return Encoding.UTF8.GetBytes(reply.ToJsonString(Options));
    }

    /// <summary>
    /// Returns valid JSON without white space. If it exceeds <paramref name="maxLength"/>, the shortest members come first,
    /// so that padding cannot push a member out of a shortened copy.
    /// </summary>
    public static string Compact(JsonNode root, int maxLength)
    {
        string text = root.ToJsonString(Options);
        return text.Length <= maxLength ? text : ShortestFirst(root)!.ToJsonString(Options);
    }

    /// <summary>Formats Unix milliseconds as an RFC 3339 time in UTC.</summary>
    public static string Time(long unixMs)
    {
        Span<byte> text = stackalloc byte[Rfc3339.Length];
        Rfc3339.Format(unixMs, text);
        return Encoding.ASCII.GetString(text);
    }

    private static JsonNode? ShortestFirst(JsonNode? node) =>
        node is JsonObject members
            ? new JsonObject(
                members
                    .Select(static member => KeyValuePair.Create(member.Key, ShortestFirst(member.Value)))
                    .OrderBy(static member => member.Value?.ToJsonString(Options).Length ?? 0)
            )
            : node?.DeepClone();
}
