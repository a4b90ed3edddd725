using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>Hashes a wait's children: <c>[[queue,type,payload],...]</c> as compact JSON with sorted keys.</summary>
internal static class ChildDigest
{
    private const int DigestBytes = 8;

    public static string Of(IEnumerable<NewJob> children)
    {
        string json = $"[{string.Join(',', children.Select(job => $"[{Quote(job.Queue)},{Quote(job.Type)},{PayloadOf(job)}]"))}]";
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(json)), 0, DigestBytes);
    }

    /// <summary>Returns the payload as compact JSON with sorted keys, optionally without one top-level member.</summary>
    public static string PayloadOf(NewJob job, string? ignoredMember = null)
    {
        if (job.PayloadBytes is { } bytes)
            return Quote(Convert.ToBase64String(bytes));
        using var json = JsonDocument.Parse(job.Payload?.Text ?? "null", new() { MaxDepth = ClientJson.MaxDepth });
        return Format(json.RootElement, ignoredMember);
    }

    private static string Format(JsonElement value, string? ignoredMember = null) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => "{" + string.Join(',', FormatMembers(value, ignoredMember)) + "}",
            JsonValueKind.Array => "[" + string.Join(',', value.EnumerateArray().Select(item => Format(item))) + "]",
            JsonValueKind.String => Quote(value.GetString()),
            _ => value.GetRawText(),
        };

    private static IEnumerable<string> FormatMembers(JsonElement value, string? ignoredMember) =>
        value
            .EnumerateObject()
            .Where(member => member.Name != ignoredMember)
            .OrderBy(member => member.Name, StringComparer.Ordinal)
            .Select(member => $"{Quote(member.Name)}:{Format(member.Value)}");

    /// <summary>Escapes only what JSON requires. What the serializer escapes depends on the runtime's Unicode version.</summary>
    public static string Quote(string? text)
    {
        if (text is null)
            return "null";
        var quoted = new StringBuilder("\"", text.Length + 2);
        foreach (char character in text)
        {
            if ("\"\\\b\f\n\r\t".IndexOf(character, StringComparison.Ordinal) is >= 0 and int index)
                quoted.Append('\\').Append("\"\\bfnrt"[index]);
            else if (character < ' ')
                quoted.Append("\\u00").Append(Convert.ToHexStringLower([(byte)character]));
            else
                quoted.Append(character);
        }

        return quoted.Append('"').ToString();
    }
}
