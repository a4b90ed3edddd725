using System.Security.Cryptography;
using System.Text;

namespace RaftQueue.Hangfire;

/// <summary>Maps Hangfire's ids, which may contain any text, to the names of schedules and limits.</summary>
internal static class Names
{
    private const int MaxLength = 128;
    private const int HashBytes = 12;

    /// <summary>
    /// Returns the id with the prefix if that is a valid name, and otherwise a readable part of it and its hash.
    /// </summary>
    public static string Encode(string prefix, string id)
    {
        if (prefix.Length + id.Length <= MaxLength && id.All(IsAllowed))
            return prefix + id;
        string hash = Hash(id);
        IEnumerable<char> readable = id.Select(c => IsAllowed(c) ? c : '_').Take(MaxLength - prefix.Length - hash.Length - 1);
        return $"{prefix}{string.Concat(readable)}.{hash}";
    }

    public static string Hash(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, HashBytes);

    private static bool IsAllowed(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or ':' or '-';
}
