using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Server.Http;

/// <summary>The token that grants full access. Only its hash is kept, so that it cannot appear in logs or dumps.</summary>
public sealed class AdminToken
{
    /// <summary>Describes a valid token: text that fits in an Authorization header (RFC 6750) and is too long to guess.</summary>
    public const string Rule =
        "16 to 512 of the characters A-Z a-z 0-9 . _ ~ + / = -, such as the output of 'openssl rand -hex 32'";

    private readonly byte[] _hash = new byte[SHA256.HashSizeInBytes];
    private readonly int _length;

    public AdminToken(string text)
    {
        Hash(text, _hash);
        _length = text.Length;
    }

    public static bool IsValid(string text) =>
        text.Length is >= 16 and <= 512
        && text.All(static letter => char.IsAsciiLetterOrDigit(letter) || "._~+/=-".Contains(letter));

    /// <summary>
    /// Returns whether the text is this token. The time taken is the same for all wrong tokens of a given length.
    /// </summary>
    public bool Matches(ReadOnlySpan<char> text)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        Hash(text, hash);
        return CryptographicOperations.FixedTimeEquals(hash, _hash);
    }

    /// <summary>Replaces this token in the text. If the token is escaped as in a URL, the result is unescaped.</summary>
    internal string Redact(string text)
    {
        string redacted = Replace(text);
        string unescaped = Uri.UnescapeDataString(redacted);
        return unescaped != redacted && Replace(unescaped) is var both && both != unescaped ? both : redacted;
    }

    /// <summary>Derives a key from the token with HMAC-SHA256. Each purpose yields an independent key.</summary>
    internal byte[] DeriveKey(string purpose) => HMACSHA256.HashData(_hash, Encoding.UTF8.GetBytes(purpose));

    private string Replace(string text)
    {
        for (int at = 0; at + _length <= text.Length; at++)
        {
            if (Matches(text.AsSpan(at, _length)))
                text = $"{text[..at]}***{text[(at + _length)..]}";
        }

        return text;
    }

    private static void Hash(ReadOnlySpan<char> text, Span<byte> hash) => SHA256.HashData(MemoryMarshal.AsBytes(text), hash);
}
