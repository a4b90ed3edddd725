using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using RaftQueue.Server.Observability;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Passes connections to Kestrel no faster than the thread pool takes them on, and sheds them first where possible. Kestrel's own
/// listener would queue all of them ahead of the established connections and the peers. Kestrel accepts one connection at a time.
/// </summary>
internal sealed class SheddingListener(
    Socket listener,
    SocketConnectionContextFactory contexts,
    ConnectionGate gate,
    FloodBacklog flood,
    ServerContext server
) : IConnectionListener
{
    private const int PollIntervalMs = 20;
    private const int MaxPollPauseMs = 300;
    private const int AcceptsPerTurn = 256;
    private const int PauseAfterErrorMs = 250;

    private Task<Socket>? _accepting;
    private int _passedInTurn;
    private long _pollsAtMs;
    private bool _hasFailed;
    private volatile bool _isUnbound;

    public EndPoint EndPoint { get; } = listener.LocalEndPoint!;

    private bool IsIdle => gate.IsEmpty && !flood.IsActive;

    /// <summary>Returns null once the listener is unbound.</summary>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        if (++_passedInTurn >= gate.ConnectionsPerTurn)
        {
            await Task.Yield(); // continues after the connections that Kestrel has queued in the thread pool
            _passedInTurn = 0;
        }

        while (!_isUnbound)
        {
            Socket? socket = null;
            try
            {
                socket = TakeAfterFailure() ?? await NextAsync();
                socket.NoDelay = true;
                return contexts.Create(socket);
            }
            catch (Exception exception)
            {
                // After any exception, Kestrel would stop accepting for good. Unbinding and reset connections are expected.
                socket?.Dispose();
                if (
                    _isUnbound
                    || exception
                        is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted }
                )
                    continue;
                _hasFailed = true;
                ServerLog.AcceptFailed(server.Logger, exception, exception.Message);
                await Task.Delay(PauseAfterErrorMs, CancellationToken.None);
            }
        }

        gate.Dispose();
        flood.Dispose();
        return null;
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _isUnbound = true;
        listener.Dispose();
        return default;
    }

    public ValueTask DisposeAsync()
    {
        contexts.Dispose();
        return UnbindAsync();
    }

    /// <summary>The gate's connections may hold the last descriptors, so they go first after an accept has failed.</summary>
    private Socket? TakeAfterFailure()
    {
        if (!_hasFailed)
            return null;
        gate.Poll();
        Socket? socket = gate.TakeNext();
        _hasFailed = socket is not null;
        return socket;
    }

    private async ValueTask<Socket> NextAsync()
    {
        while (true)
        {
            for (int i = 0; i < AcceptsPerTurn && gate.NeedsMore && (Accepting().IsCompleted || IsIdle); i++)
                gate.Add(await Interlocked.Exchange(ref _accepting, null)!);
            PollIfDue();
            if (gate.TakeNext() is { } socket)
                return socket;
            if (Accepting().IsCompleted)
                await Task.Yield();
            else if (!IsIdle)
                await Task.Delay(PollIntervalMs);
        }
    }

    private Task<Socket> Accepting() => _accepting ??= listener.AcceptAsync();

    /// <summary>
    /// Serves the flood in batches, which saves a wakeup for each rejection. The pause limits that to a third of one thread's
    /// time, so that rejections never crowd out the admitted work.
    /// </summary>
    private void PollIfDue()
    {
        long startMs = server.Admission.NowMs;
        if (startMs < _pollsAtMs)
            return;
        gate.Poll();
        flood.Poll(server.Admission.IsShedding, gate.IsBehind, startMs, gate.Add);
        long endMs = server.Admission.NowMs;
        _pollsAtMs = endMs + Math.Clamp(2 * (endMs - startMs), PollIntervalMs / 2, MaxPollPauseMs);
    }
}
