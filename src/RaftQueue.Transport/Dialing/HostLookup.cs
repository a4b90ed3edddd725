using System.Net;
using System.Net.Sockets;

namespace RaftQueue.Transport;

/// <summary>
/// Resolves one "host:port" in the background. A lookup is never abandoned, and its result is used until a later one succeeds, so
/// slow or failing DNS does not prevent reconnection. A stale address is safe, because the handshake verifies the peer.
/// Thread-safe.
/// </summary>
internal sealed class HostLookup(string address, TransportOptions options)
{
    private const int MinIntervalMs = 400;

    private readonly Lock _gate = new();
    private Task _lookup = Task.CompletedTask;
    private long _nextLookupAtMs;
    private volatile IPEndPoint[] _endPoints = [];
    private volatile Exception? _failure;

    public string Address => address;

    /// <summary>Gets the result of the last successful lookup, which is empty if there was none.</summary>
    public IPEndPoint[] EndPoints => _endPoints;

    /// <summary>Gets the error of the last completed lookup, or null if it succeeded.</summary>
    public Exception? Failure => _failure;

    /// <summary>Starts a lookup unless one is pending or began recently, and returns the latest lookup.</summary>
    public Task RefreshAsync()
    {
        lock (_gate)
        {
            if (!_lookup.IsCompletedSuccessfully || Environment.TickCount64 < _nextLookupAtMs)
                return _lookup;
            _nextLookupAtMs = Environment.TickCount64 + MinIntervalMs;
            if (!HostAndPort.TryParse(address, out HostAndPort target))
                _failure = new IOException($"'{address}' is not in the form host:port");
            else if (IPAddress.TryParse(target.Host, out IPAddress? literal))
                _endPoints = [new IPEndPoint(literal, target.Port)];
            else
                // The system's resolver blocks its thread, so slow lookups would starve the thread pool.
                _lookup = Task.Factory.StartNew(
                    () => Resolve(target),
                    CancellationToken.None,
                    TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                    TaskScheduler.Default
                );
            return _lookup;
        }
    }

    private void Resolve(HostAndPort target)
    {
        try
        {
            IPAddress[] found = options.ResolveHost(target.Host);
            if (found.Length > 0)
                _endPoints = [.. found.Distinct().Select(ip => new IPEndPoint(ip, target.Port))];
            _failure = found.Length > 0 ? null : new SocketException((int)SocketError.NoData);
        }
        catch (Exception exception) when (exception is SocketException or ArgumentException)
        {
            _failure = exception;
        }
    }
}
