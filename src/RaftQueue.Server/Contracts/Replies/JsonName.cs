using System.Text;
using System.Text.Json;

namespace RaftQueue.Server.Contracts;

/// <summary>A member name or fixed string value in responses, pre-encoded for both formats.</summary>
public sealed class JsonName(string text)
{
    internal JsonEncodedText Json { get; } = JsonEncodedText.Encode(text);

    internal byte[] Utf8 { get; } = Encoding.UTF8.GetBytes(text);

    public override string ToString() => Json.ToString();
}
