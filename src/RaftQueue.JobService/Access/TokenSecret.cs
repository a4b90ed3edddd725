using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.JobService;

/// <summary>
/// Generates the secrets of access tokens and derives the proofs that clients present in their place. The state holds only the
/// SHA-256 hashes of a secret and its proofs, so a backup does not allow signing in. A secret has 256 random bits and therefore
/// needs no slow password hash.
/// </summary>
/// <remarks>Faktory's greeting names no user, so the proofs of all tokens share one salt.</remarks>
public static class TokenSecret
{
    /// <summary>The number of hash iterations that a Faktory client is asked to apply to its password.</summary>
    public const int FaktoryIterations = 4096;

    internal const int Length = 46;

    private const string Prefix = "rq_";
    private const int RandomBytes = 32;

    private static readonly SearchValues<char> Alphabet = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
    );

    /// <summary>Returns whether the text has the form of a secret.</summary>
    public static bool IsWellFormed(ReadOnlySpan<char> text) =>
        text.Length == Length && text.StartsWith(Prefix, StringComparison.Ordinal) && Ascii.IsValid(text);

    /// <summary>Returns the value that a session cookie contains.</summary>
    public static byte[] SessionProof(ReadOnlySpan<char> secret) => SHA256.HashData(Encoding.UTF8.GetBytes($"session:{secret}"));

    /// <summary>Returns the <c>pwdhash</c> that a Faktory client sends for a password.</summary>
    public static byte[] FaktoryProof(string password, string salt)
    {
        byte[] hash = Encoding.UTF8.GetBytes(password + salt);
        for (int i = 0; i < FaktoryIterations; i++)
            hash = SHA256.HashData(hash);
        return hash;
    }

    internal static string Generate() => Prefix + Base64Url.EncodeToString(RandomNumberGenerator.GetBytes(RandomBytes));

    /// <summary>Replaces everything in the text that has the form of a secret.</summary>
    internal static string Redact(string text)
    {
        for (int at = 0; (at = text.IndexOf(Prefix, at, StringComparison.Ordinal)) >= 0; at += Prefix.Length)
        {
            if (text.Length - at >= Length && !text.AsSpan(at, Length).ContainsAnyExcept(Alphabet))
                text = $"{text[..at]}{Prefix}***{text[(at + Length)..]}";
        }

        return text;
    }
}
