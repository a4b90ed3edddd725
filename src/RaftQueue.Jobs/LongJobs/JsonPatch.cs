using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using RaftQueue.MessagePack;

namespace RaftQueue.Jobs;

/// <summary>
/// The subset of JSON Patch (RFC 6902) that changes a resume state: <c>add</c> and <c>remove</c> of an object's member, and
/// <c>add</c> at the end of an array. The time is linear in the sizes of the document and the patch.
/// </summary>
/// <remarks>
/// Values are copied byte for byte, because a serializer's output may differ between releases of .NET, and therefore between
/// nodes. A new member follows the existing ones, and a replaced one keeps its position.
/// </remarks>
public static class JsonPatch
{
    public const int MaxPathSegments = 3;

    private const int MaxDocumentDepth = 64;

    // A value is two levels deep in its patch, and must not become too deep at the end of the longest path.
    private static readonly JsonDocumentOptions PatchOptions = new() { MaxDepth = MaxDocumentDepth + 2 - MaxPathSegments };
    private static readonly JsonDocumentOptions DocumentOptions = new() { MaxDepth = MaxDocumentDepth };

    /// <summary>Returns whether the text is a patch of this subset.</summary>
    public static bool IsValid(ReadOnlySpan<byte> patch) =>
        TryUse(patch, static operations => operations.All(each => TryRead(each, out _, out _)));

    /// <summary>Writes the patched document. Returns false if the patch is invalid or an operation has no target.</summary>
    public static bool TryApply(ReadOnlySpan<byte> patch, ReadOnlyMemory<byte> document, PooledBuffer result) =>
        TryUse(patch, operations =>
        {
            using var parsed = JsonDocument.Parse(document, DocumentOptions);
            var root = new Node([], parsed.RootElement);
            if (!operations.All(each => TryRead(each, out string[] path, out JsonElement? value) && root.TryChange(path, value)))
                return false;
            root.Write(result);
            return true;
        });

    private static bool TryUse(ReadOnlySpan<byte> patch, Func<IEnumerable<JsonElement>, bool> use)
    {
        try
        {
            using var parsed = JsonDocument.Parse(patch.ToArray(), PatchOptions);
            return Utf8.IsValid(patch)
                && parsed.RootElement.ValueKind == JsonValueKind.Array
                && use(parsed.RootElement.EnumerateArray());
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return false; // The parser reports malformed text, and a name that is not valid Unicode, only by throwing.
        }
    }

    /// <param name="value">The value to add, or null for a removal.</param>
    private static bool TryRead(JsonElement operation, out string[] path, out JsonElement? value)
    {
        (path, value) = ([], null);
        if (operation.ValueKind != JsonValueKind.Object || StringAt(operation, "path"u8) is not ['/', ..] pointer)
            return false;
        ReadOnlySpan<char> text = pointer;
        if (text.Count('/') > MaxPathSegments || text.Count('~') != text.Count("~0") + text.Count("~1"))
            return false;
        path = Array.ConvertAll(pointer[1..].Split('/'), static name =>
            name.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal)
        );
        value = operation.TryGetProperty("value"u8, out JsonElement given) ? given : null;
        return (StringAt(operation, "op"u8), operation.GetPropertyCount(), value) is ("add", 3, not null) or ("remove", 2, null);
    }

    private static string? StringAt(JsonElement operation, ReadOnlySpan<byte> name) =>
        operation.TryGetProperty(name, out JsonElement text) && text.ValueKind == JsonValueKind.String ? text.GetString() : null;

    /// <summary>Escapes only what JSON requires.</summary>
    private static byte[] EncodeName(string name)
    {
        var escaped = new StringBuilder(name.Length);
        foreach (char unit in name)
        {
            if (unit < ' ')
                escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)unit:x4}");
            else
                escaped.Append(unit is '"' or '\\' ? "\\" : "").Append(unit);
        }

        return Encoding.UTF8.GetBytes(escaped.ToString());
    }

    /// <summary>A value that remains text until a path leads into it.</summary>
    /// <param name="encodedName">For a member of an object, its name as it is written between the quotes.</param>
    private sealed class Node(byte[] encodedName, JsonElement? value)
    {
        private readonly byte[] _encodedName = encodedName;
        private JsonElement? _value = value; // Null once the member has been removed.
        private List<Node>? _children;
        private Dictionary<string, Node>? _members;

        public bool TryChange(ReadOnlySpan<string> path, JsonElement? added)
        {
            if (_children is null && !TryExpand())
                return false;
            if (_members?.GetValueOrDefault(path[0]) is { } member)
            {
                if (path.Length > 1)
                    return member.TryChange(path[1..], added);
                (member._value, member._children, member._members) = (added, null, null);
                return added is not null || _members.Remove(path[0]);
            }

            if (path.Length > 1 || added is null || (_members is null && path[0] != "-"))
                return false;
            _children!.Add(new Node(EncodeName(path[0]), added));
            _members?.Add(path[0], _children[^1]);
            return true;
        }

        public void Write(PooledBuffer result)
        {
            if (_children is null)
            {
                result.Write(JsonMarshal.GetRawUtf8Value(_value!.Value));
                return;
            }

            result.Write(_members is null ? "["u8 : "{"u8);
            ReadOnlySpan<byte> separator = [];
            foreach (Node child in _children.Where(static child => child._value is not null))
            {
                result.Write(separator);
                separator = ","u8;
                if (_members is not null)
                {
                    result.Write("\""u8);
                    result.Write(child._encodedName);
                    result.Write("\":"u8);
                }

                child.Write(result);
            }

            result.Write(_members is null ? "]"u8 : "}"u8);
        }

        /// <summary>Returns false for a scalar, and for an object with duplicate names, in which a path is ambiguous.</summary>
        private bool TryExpand()
        {
            JsonElement container = _value!.Value;
            if (container.ValueKind == JsonValueKind.Array)
                _children = [.. container.EnumerateArray().Select(static item => new Node([], item))];
            if (container.ValueKind != JsonValueKind.Object)
                return _children is not null;
            (_children, _members) = ([], new(StringComparer.Ordinal));
            foreach (JsonProperty member in container.EnumerateObject())
            {
                _children.Add(new Node(JsonMarshal.GetRawUtf8PropertyName(member).ToArray(), member.Value));
                if (!_members.TryAdd(member.Name, _children[^1]))
                    return false;
            }

            return true;
        }
    }
}
