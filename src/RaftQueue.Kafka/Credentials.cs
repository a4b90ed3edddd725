using System.Text.RegularExpressions;
using Confluent.Kafka;

namespace RaftQueue.Kafka;

/// <summary>
/// Decides when rejected credentials or certificates are final. librdkafka retries them forever, during which a forwarder would
/// keep its leases. It also recovers from many rejections, such as that of a token which expired while it could not be
/// refreshed. Thread-safe.
/// </summary>
internal sealed partial class Credentials
{
    /// <summary>Exceeds the minute between two of librdkafka's reports that a token endpoint responds with 503.</summary>
    private const int GracePeriodMs = 120_000;

    /// <summary>
    /// librdkafka requests a token again ten seconds after a failure, so the third rejection in a row is final.
    /// </summary>
    private const int SecretGracePeriodMs = 15_000;
    private const int MaxSecretRetryIntervalMs = 30_000;

    private readonly Lock _lock = new();
    private bool _mayBeValid;
    private long? _rejectedSinceMs;
    private (long FirstMs, long LastMs)? _secretRejections;

    public static bool IsTokenFailure(Error error) =>
        error.Code == ErrorCode.Local_Authentication
        && error.Reason.StartsWith("Failed to acquire SASL OAUTHBEARER token", StringComparison.Ordinal);

    /// <summary>Records that Kafka has accepted the credentials.</summary>
    public void OnAccepted() => RestartGracePeriod();

    /// <summary>Returns whether the error is a final rejection. Credentials that have never worked get no grace period.</summary>
    public bool IsFinal(Error error, long nowMs)
    {
        if (IsTokenFailure(error))
            RestartGracePeriod();
        else if (IsRejection(error))
        {
            lock (_lock)
                return !_mayBeValid || nowMs - (_rejectedSinceMs ??= nowMs) >= GracePeriodMs;
        }

        return false;
    }

    /// <summary>
    /// Returns whether a line of librdkafka's log is the token endpoint's final rejection. Only the log has the HTTP status, and
    /// an error is reported only when its text changes.
    /// </summary>
    public bool IsFinal(string logLine, long nowMs)
    {
        if (FailedTokenRequest().Match(logLine) is not { Success: true } request)
            return false;
        RestartGracePeriod();
        bool isRejection = request.Groups["status"].Value switch
        {
            "400" or "401" or "403" => true,
            "-1" => request.Groups["reason"].Value.Contains("certificate", StringComparison.Ordinal),
            _ => false,
        };
        lock (_lock)
        {
            long firstMs = _secretRejections is var (first, last) && nowMs - last <= MaxSecretRetryIntervalMs ? first : nowMs;
            _secretRejections = isRejection ? (firstMs, nowMs) : null;
            return isRejection && nowMs - firstMs >= SecretGracePeriodMs;
        }
    }

    /// <summary>
    /// librdkafka uses the same codes if the connection breaks during a handshake, and a SASL error then quotes one of its own,
    /// which all begin with "Local:". With TLS 1.3, a broker's alert about the client's certificate arrives after the handshake,
    /// as a transport error.
    /// </summary>
    private static bool IsRejection(Error error)
    {
        return error.Code switch
        {
            ErrorCode.Local_Authentication => !Has("Local:"),
            ErrorCode.Local_Ssl => Has("certificate") || Has("unknown ca"),
            ErrorCode.Local_Transport => Has(" alert ") && (Has("certificate") || Has("unknown ca")),
            _ => false,
        };

        bool Has(string text) => error.Reason.Contains(text, StringComparison.Ordinal);
    }

    [GeneratedRegex(
        """Failed to retrieve OIDC token from "[^"]*": (?<reason>.*) \((?<status>-?\d+)\)\z""",
        RegexOptions.Singleline,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex FailedTokenRequest();

    private void RestartGracePeriod()
    {
        lock (_lock)
            (_mayBeValid, _rejectedSinceMs) = (true, null);
    }
}
