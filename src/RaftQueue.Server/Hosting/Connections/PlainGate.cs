using System.Net.Sockets;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Rejects plain HTTP requests before Kestrel pays for their connections. It only peeks at a request, and grants nothing:
/// whatever it does not recognize goes to Kestrel. It holds a connection after a rejection, because closing it would make every
/// retry pay for a new one.
/// </summary>
/// <param name="isHttp">False for Faktory, whose clients wait for the server's greeting.</param>
internal sealed class PlainGate(ServerContext server, FloodBacklog flood, bool isHttp) : ConnectionGate(server.Admission, flood)
{
    private const int MaxPassed = 64;
    private const int MaxHeld = 256;
    private const long MaxIdleMs = 10_000;

    /// <summary>A wait in an accept queue that is several times the listener's interval between polls.</summary>
    private const long CongestedWaitMs = 100;

    private readonly byte[] _buffer = new byte[64 * 1024];
    private readonly Queue<Socket> _passed = [];
    private readonly Dictionary<Socket, (long IdleSinceMs, int UnreadBytes)> _held = [];

    public override int ConnectionsPerTurn => 16;

    public override bool IsEmpty => _passed.Count + _held.Count == 0;

    public override bool NeedsMore => _passed.Count < (Admission.IsShedding ? MaxPassed : 1);

    public override bool IsBehind => _passed.Count >= ConnectionsPerTurn;

    public override void Add(Socket socket)
    {
        TcpState state = TcpState.Of(socket);
        if (state.DataAgeMs >= CongestedWaitMs)
            Admission.ProlongShedding();
        Examine(socket, state);
    }

    public override void Poll()
    {
        if (_held.Count == 0)
            return;
        List<Socket> readable = [.. _held.Keys];
        Socket.Select(readable, null, null, microSeconds: 0);
        foreach (Socket socket in readable)
        {
            _held.Remove(socket, out var held);
            if (held.UnreadBytes > 0)
                Hold(socket, held.IdleSinceMs, held.UnreadBytes);
            else
                Examine(socket, state: default); // saves a system call, because the next read reveals a closed connection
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
            Admission.NowMs - held.SinceMs >= (Admission.IsShedding || held.UnreadBytes > 0 ? MaxIdleMs : 0);
    }

    public override Socket? TakeNext() => _passed.TryDequeue(out Socket? socket) ? socket : null;

    public override void Dispose()
    {
        foreach (Socket socket in _passed.Concat(_held.Keys))
            socket.Dispose();
    }

    private void Examine(Socket socket, TcpState state)
    {
        if (!isHttp || !(state.HasTimedOut || Admission.IsShedding))
        {
            _passed.Enqueue(socket);
            return;
        }

        socket.Blocking = false;
        int length = socket.Receive(_buffer, SocketFlags.Peek, out SocketError error);
        if (length == 0 && error != SocketError.WouldBlock)
            socket.Dispose();
        else if (length == 0 && _held.Count < MaxHeld)
            Hold(socket, Admission.NowMs, unreadBytes: 0);
        else if (PeekedRequest.Parse(_buffer.AsMemory(0, length)) is not { } request || !TryShed(socket, state, request, length))
            _passed.Enqueue(socket);
    }

    private bool TryShed(Socket socket, TcpState state, PeekedRequest request, int length)
    {
        if (request.Classify(server) is not var (route, shareName) || Admission.FindQueue(route) is not { } queue)
            return false;
        if (state.HasTimedOut)
        {
            Drop(socket, state, route, shareName);
            return true;
        }

        // Closing a connection while its body arrives would reset it, and the caller would miss the response.
        bool keepsOpen = request.IsKeepAlive && _held.Count < MaxHeld;
        if ((request.MissingBytes > 0 && !keepsOpen) || !queue.RejectsNewConnection(shareName, queue.CostOf(request.BodyBytes)))
            return false;
        Admission.CountShed(route, shareName);
        Flood.Divert(FloodBacklog.HostOf(socket));
        byte[] response = request.EncodeRejection(keepsOpen);
        // Either call falls short only if the client has left or does not read.
        bool isComplete =
            socket.Receive(_buffer.AsSpan(0, length), SocketFlags.None, out _) == length
            && socket.Send(response, SocketFlags.None, out _) == response.Length;
        if (keepsOpen && isComplete)
            Hold(socket, Admission.NowMs, request.MissingBytes);
        else
            socket.Dispose();
        return true;
    }

    /// <summary>Awaits the next request, after the rest of a rejected body. With MSG_TRUNC, Linux drops those bytes.</summary>
    private void Hold(Socket socket, long idleSinceMs, int unreadBytes)
    {
        SocketError error = SocketError.Success;
        for (int count = 1; unreadBytes > 0 && count > 0; unreadBytes -= count)
            count = socket.Receive(_buffer.AsSpan(0, Math.Min(unreadBytes, _buffer.Length)), SocketFlags.Truncated, out error);
        if (unreadBytes == 0 || error == SocketError.WouldBlock)
            _held.Add(socket, (idleSinceMs, unreadBytes));
        else
            socket.Dispose();
    }
}
