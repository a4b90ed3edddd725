using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Serializes infrequent responses from objects whose member names match the API contract. Null members are omitted.
/// </summary>
internal static class JsonReply
{
    private static readonly JsonSerializerOptions Options = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>
    /// An explicit JSON null, for members that must appear in the response. A member that is a C# null is omitted.
    /// </summary>
    public static JsonElement Null { get; } = JsonSerializer.SerializeToElement<object?>(null);

    public static byte[] Write(object reply) => JsonSerializer.SerializeToUtf8Bytes(reply, Options);

    /// <summary>Formats Unix milliseconds as an RFC 3339 time in UTC.</summary>
    public static string Time(long unixMs)
    {
        Span<byte> text = stackalloc byte[Rfc3339.Length];
        Rfc3339.Format(unixMs, text);
        return Encoding.ASCII.GetString(text);
    }
}
