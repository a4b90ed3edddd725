using System.Text;
using System.Text.Json;
using RaftQueue.JobService;

namespace RaftQueue.Server.Contracts;

/// <summary>The values of a JSON document whose text may be invalid, because their parsers repair or reject it.</summary>
/// <param name="pointers">JSON pointers, in which <c>*</c> matches any member or item.</param>
public sealed class TextExemptions(params string[] pointers)
{
    public static readonly TextExemptions None = new();

    /// <summary>Applies <see cref="TextRules.Check"/> to all other values.</summary>
    public string? Check(ReadOnlySpan<byte> json, out int at)
    {
        string? error = TextRules.Check(json, out at);
        if (error is null || pointers.Length == 0)
            return error;
        byte[] rest = json.ToArray();
        foreach (string pointer in pointers)
        {
            var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = RequestLimits.MaxBodyDepth });
            reader.Read();
            Erase(ref reader, pointer.Split('/').AsSpan(1), rest);
        }

        return TextRules.Check(rest, out at);
    }

    /// <summary>Consumes the current value, and clears the values at the path in a copy of the document.</summary>
    private static void Erase(ref Utf8JsonReader reader, scoped ReadOnlySpan<string> path, byte[] copy)
    {
        if (path.IsEmpty)
        {
            int start = (int)reader.TokenStartIndex;
            reader.Skip();
            copy.AsSpan(start..(int)reader.BytesConsumed).Clear();
            return;
        }

        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            return;
        while (reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            bool isMember = reader.TokenType == JsonTokenType.PropertyName;
            bool matches = path[0] == "*" || (isMember && Ascii.Equals(reader.ValueSpan, path[0]));
            if (isMember)
                reader.Read();
            if (matches)
                Erase(ref reader, path[1..], copy);
            else
                reader.Skip();
        }
    }
}
