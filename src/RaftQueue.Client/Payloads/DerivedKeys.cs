using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace RaftQueue.Client;

/// <summary>
/// Derives the unique keys that <see cref="JobOptionsAttribute.UniqueUntil"/> declares. Stored jobs hold these keys, so the hash
/// must not change between versions.
/// </summary>
internal static class DerivedKeys
{
    private const int KeyBytes = 16;

    public static NewJob Add(NewJob job, UniqueOptions declared)
    {
        string key = KeyOf(job);
        return job with { Unique = declared with { Key = key }, DerivedKey = key };
    }

    /// <summary>
    /// Derives the key for the last time, because the caller may have copied the job with another payload, and the client may
    /// serialize it differently. Middleware that then changes the payload, for example to encrypt it, does not affect the key.
    /// </summary>
    public static NewJob Seal(NewJob job, JsonSerializerOptions? options)
    {
        if (job.Unique is not { } unique || job.DerivedKey is null || unique.Key != job.DerivedKey)
            return job;
        string key = KeyOf(options is null ? job : job with { Payload = job.Payload?.For(options) });
        return job with { Unique = unique with { Key = key }, DerivedKey = null };
    }

    private static string KeyOf(NewJob job)
    {
        // The discriminator is only written if the variable has the base type.
        string json = $"[{ChildDigest.Quote(job.Type)},{ChildDigest.PayloadOf(job, ignoredMember: "$type")}]";
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(json)), 0, KeyBytes);
    }
}
