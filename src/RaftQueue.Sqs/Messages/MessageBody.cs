using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using RaftQueue.Jobs;
using RaftQueue.Sqs.Protocol;

namespace RaftQueue.Sqs.Messages;

/// <summary>
/// Converts between a message body and a job payload. A JSON object or array is stored unchanged, so that HTTP API workers see
/// the payload they expect. Any other text is stored as a JSON string. Both round-trip byte for byte.
/// </summary>
internal static class MessageBody
{
    private const int MaxDepth = 64; // The same nesting limit as for payloads in the HTTP API.

    private static readonly JavaScriptEncoder Readable = JavaScriptEncoder.UnsafeRelaxedJsonEscaping;

    public static byte[] ToPayload(string body)
    {
        byte[] utf8 = Encoding.UTF8.GetBytes(body);
        return IsObjectOrArray(utf8) ? utf8 : [(byte)'"', .. JsonEncodedText.Encode(body, Readable).EncodedUtf8Bytes, (byte)'"'];
    }

    /// <summary>
    /// Returns the message body for a job from any source: the text of a JSON string, other JSON unchanged, and bytes as base64.
    /// </summary>
    public static string Of(PayloadKind kind, ReadOnlySpan<byte> payload)
    {
        if (kind == PayloadKind.Bytes)
            return Convert.ToBase64String(payload);
        if (payload.IsEmpty)
            return "null";
        if (payload[0] != '"')
            return MessageText.Sanitize(Encoding.UTF8.GetString(payload));
        var reader = new Utf8JsonReader(payload);
        reader.Read();
        return MessageText.Sanitize(reader.GetString()!);
    }

    private static bool IsObjectOrArray(ReadOnlySpan<byte> utf8)
    {
        if (utf8.IsEmpty || (utf8[0], utf8[^1]) is not (((byte)'{', (byte)'}') or ((byte)'[', (byte)']')))
            return false;
        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            while (reader.Read())
            {
                // Decoding the string detects unpaired surrogates.
                if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped)
                    reader.GetString();
            }

            return true;
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return false;
        }
    }
}
