using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A change to the resume state that an extend, nack or release sends.</summary>
/// <param name="Operations">A well-formed JSON Patch.</param>
/// <param name="BaseSequence">The write that it extends, or null for the leased state.</param>
public sealed record ModelPatch(string Operations, long? BaseSequence, long Sequence, bool Progressed = false)
{
    private static readonly JsonSerializerOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static ModelPatch? Of(scoped in ResumePatch patch) =>
        ViewText.Text(patch.Operations) is { } text ? new(text, patch.BaseSequence, patch.Sequence, patch.Progressed) : null;

    public static ResumePatch Encode(ModelPatch? patch) =>
        patch is null
            ? default
            : new ResumePatch
            {
                Operations = Encoding.UTF8.GetBytes(patch.Operations),
                BaseSequence = patch.BaseSequence,
                Sequence = patch.Sequence,
                Progressed = patch.Progressed,
            };

    /// <summary>Returns the patched state, or null if an operation has no target. The text is exact for compact JSON.</summary>
    public string? ApplyTo(string state)
    {
        var root = JsonNode.Parse(state);
        foreach (JsonNode? operation in JsonNode.Parse(Operations)!.AsArray())
        {
            string[] path =
            [
                .. ((string)operation!["path"]!)
                    .Split('/')
                    .Skip(1)
                    .Select(name =>
                        name.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal)
                    ),
            ];
            JsonNode? parent = path[..^1].Aggregate(root, (node, name) => (node as JsonObject)?[name]);
            bool adds = (string?)operation["op"] == "add";
            if (adds && parent is JsonObject members)
                members[path[^1]] = operation["value"]?.DeepClone();
            else if (adds && parent is JsonArray items && path[^1] == "-")
                items.Add(operation["value"]?.DeepClone());
            else if (adds || (parent as JsonObject)?.Remove(path[^1]) != true)
                return null;
        }

        return root?.ToJsonString(Plain) ?? "null";
    }
}
