using System.Net;
using Microsoft.Extensions.Logging;
using RaftQueue.Primitives;

namespace RaftQueue.Server.Observability;

/// <summary>
/// Logs failed authentication at a bounded rate: in each minute, a failure is logged only once, and only the first
/// <see cref="MaxFailuresPerMinute"/> distinct ones are logged. The messages contain no text that a client sent. Thread-safe.
/// </summary>
internal sealed class AuthenticationLog(ILogger logger, IClock clock)
{
    private const int MaxFailuresPerMinute = 10;
    private const long MinuteMicroseconds = 60_000_000;

    private readonly Lock _gate = new();
    private readonly HashSet<(string Protocol, IPAddress? Client, bool IsTokenMissing)> _logged = [];
    private long _minuteEndsAt = long.MinValue;
    private long _omitted;

    /// <summary>Records a failure. The first failure of a new minute also reports how many earlier ones were omitted.</summary>
    public void Failed(string protocol, IPAddress? client, bool isTokenMissing)
    {
        if (client is { IsIPv4MappedToIPv6: true })
            client = client.MapToIPv4();
        long omitted = 0;
        lock (_gate)
        {
            long now = clock.MonotonicMicroseconds;
            if (now >= _minuteEndsAt)
            {
                _minuteEndsAt = now + MinuteMicroseconds;
                _logged.Clear();
                (omitted, _omitted) = (_omitted, 0);
            }

            if (_logged.Count == MaxFailuresPerMinute || !_logged.Add((protocol, client, isTokenMissing)))
            {
                _omitted++;
                return;
            }
        }

        if (omitted > 0)
            ServerLog.AuthenticationFailuresOmitted(logger, omitted);
        ServerLog.AuthenticationFailed(logger, protocol, client, isTokenMissing ? "missing" : "wrong");
    }
}
