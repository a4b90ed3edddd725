using System.Net;
using Microsoft.Extensions.Logging;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Observability;

/// <summary>
/// Logs failed authentication and the use of the previous token at a bounded rate. Each has its own limit, so that a flood of
/// failures cannot hide a client that still needs the previous token. The messages contain no text that a client sent.
/// Thread-safe.
/// </summary>
internal sealed class AuthenticationLog(ILogger logger, IClock clock)
{
    private readonly RateLimit _failures = new(clock);
    private readonly RateLimit _previousTokenUses = new(clock);

    /// <summary>Records a failure. The first failure of a new minute also reports how many earlier ones were omitted.</summary>
    public void Failed(string protocol, IPAddress? client, bool isTokenMissing)
    {
        client = Normalize(client);
        if (!_failures.ShouldLog((protocol, client, isTokenMissing), out long omitted))
            return;
        if (omitted > 0)
            ServerLog.AuthenticationFailuresOmitted(logger, omitted);
        ServerLog.AuthenticationFailed(logger, protocol, client, isTokenMissing ? "missing" : "wrong");
    }

    /// <summary>Records a request that will be rejected once the <c>PreviousAdminToken</c> setting is removed.</summary>
    public void PreviousTokenUsed(string protocol, IPAddress? client)
    {
        client = Normalize(client);
        if (_previousTokenUses.ShouldLog((protocol, client, IsTokenMissing: false), out _))
            ServerLog.PreviousTokenUsed(logger, protocol, client);
    }

    private static IPAddress? Normalize(IPAddress? client) =>
        client is { IsIPv4MappedToIPv6: true } ? client.MapToIPv4() : client;

    /// <summary>Admits the first <see cref="MaxPerMinute"/> distinct messages of each minute, once each.</summary>
    private sealed class RateLimit(IClock clock)
    {
        private const int MaxPerMinute = 10;
        private const long MinuteMicroseconds = 60_000_000;

        private readonly Lock _gate = new();
        private readonly HashSet<(string Protocol, IPAddress? Client, bool IsTokenMissing)> _logged = [];
        private long _minuteEndsAt = long.MinValue;
        private long _omitted;

        /// <param name="omitted">For the first message of a minute, the number that were omitted before it; otherwise 0.</param>
        public bool ShouldLog((string Protocol, IPAddress? Client, bool IsTokenMissing) message, out long omitted)
        {
            omitted = 0;
            lock (_gate)
            {
                long now = clock.MonotonicMicroseconds;
                if (now >= _minuteEndsAt)
                {
                    _minuteEndsAt = now + MinuteMicroseconds;
                    _logged.Clear();
                    (omitted, _omitted) = (_omitted, 0);
                }

                if (_logged.Count < MaxPerMinute && _logged.Add(message))
                    return true;
                _omitted++;
                return false;
            }
        }
    }
}
