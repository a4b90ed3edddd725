using System.Security.Cryptography.X509Certificates;

namespace RaftQueue.Push;

/// <summary>Where and how jobs are posted. This is not a record, whose <c>ToString</c> would print its secrets.</summary>
internal sealed class PushTarget
{
    /// <summary>Shorter values, such as a version number, would also match ordinary text.</summary>
    private const int MinSecretLength = 8;

    /// <summary>A result is data, which a false match would corrupt, as with a word of the path or a media type.</summary>
    private const int MinSecretLengthInResults = 16;

    /// <summary>The path and the query may contain a secret, so messages name only the host and port.</summary>
    public required Uri Url { get; init; }

    public required TimeSpan Timeout { get; init; }

    /// <summary>The statuses with which a job succeeds, or null for every 2xx.</summary>
    public IReadOnlyList<int>? SuccessStatuses { get; init; }

    public required IReadOnlyList<(string Name, string Value)> Headers { get; init; }

    /// <summary>The key with which requests are signed, or null.</summary>
    public byte[]? SigningKey { get; init; }

    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>Removes the extra headers' values and parts of the URL, because error pages often repeat the request.</summary>
    public string Redact(string text) => Redact(text, static secret => secret.Length >= MinSecretLength);

    public string RedactResult(string text) =>
        Redact(text, static secret => secret.Length >= MinSecretLengthInResults && secret.Any(char.IsAsciiDigit));

    private string Redact(string text, Func<string, bool> mayBeSecret) =>
        Headers
            .SelectMany(header => header.Value.Split(' ').Prepend(header.Value))
            .Concat(Url.PathAndQuery.Split('/', '?', '&', '=').SelectMany(part => new[] { part, Uri.UnescapeDataString(part) }))
            .Where(mayBeSecret)
            .Aggregate(text, (rest, secret) => rest.Replace(secret, "***", StringComparison.Ordinal));
}
