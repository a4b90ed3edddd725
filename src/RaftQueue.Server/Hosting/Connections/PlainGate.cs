using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Keeps a plain connection from Kestrel for as long as its requests are rejected early. Closing it instead would make every
/// retry pay for a new connection, which costs more than the rejection.
/// </summary>
/// <param name="isHttp">False for Faktory, whose clients wait for the server's greeting.</param>
internal sealed class PlainGate(ServerContext server, FloodBacklog flood, bool isHttp) : IConnectionGate
{
    private const int MaxPassed = 64;
    private const long MaxIdleMs = 10_000;

    private static readonly int MaxHeld = 128 * Environment.ProcessorCount;

    private readonly EarlyRejection _rejection = new(server, flood);
    private readonly Queue<Socket> _passed = [];
    private readonly Dictionary<Socket, (long IdleSinceMs, int UnreadBytes)> _held = [];

    public int ConnectionsPerTurn => 8 * Environment.ProcessorCount;

    public bool IsEmpty => _passed.Count + _held.Count == 0;

    public bool NeedsMore => _passed.Count < (server.Admission.IsShedding ? MaxPassed : 1);

    public void Add(Socket socket)
    {
        if (isHttp)
            Examine(socket, TcpState.Of(socket));
        else
            _passed.Enqueue(socket);
    }

    public void Poll()
    {
        if (_held.Count == 0)
            return;
        List<Socket> readable = [.. _held.Keys];
        Socket.Select(readable, null, null, microSeconds: 0);
        foreach (Socket socket in readable)
        {
            _held.Remove(socket, out (long, int) held);
            Examine(socket, state: default, held); // saves a system call, because the next read reveals a closed connection
        }

        // Kestrel gets the idle connections, because closing one could cut off a request that is on its way.
        foreach ((Socket idle, (_, int unreadBytes)) in _held.Where(each => IsIdle(each.Value)).Take(ConnectionsPerTurn))
        {
            _held.Remove(idle);
            if (unreadBytes > 0)
                idle.Dispose();
            else
                _passed.Enqueue(idle);
        }

        bool IsIdle((long SinceMs, int UnreadBytes) held) =>
            server.Admission.NowMs - held.SinceMs >= (server.Admission.IsShedding || held.UnreadBytes > 0 ? MaxIdleMs : 0);
    }

    public Socket? TakeNext() => _passed.TryDequeue(out Socket? socket) ? socket : null;

    public void Dispose()
    {
        foreach (Socket socket in _passed.Concat(_held.Keys))
            socket.Dispose();
    }

    private void Examine(Socket socket, TcpState state, (long IdleSinceMs, int UnreadBytes) held = default)
    {
        if (held.UnreadBytes == 0) // The rest of a rejected body does not postpone the timeout.
            held.IdleSinceMs = server.Admission.NowMs;
        EarlyRejection.Result result = _rejection.Apply(socket, state, mayKeepOpen: _held.Count < MaxHeld, ref held.UnreadBytes);
        if (result == EarlyRejection.Result.Passed)
            _passed.Enqueue(socket);
        else if (result == EarlyRejection.Result.Held)
            _held.Add(socket, held);
        else
            socket.Dispose();
    }
}
