using System.Security.Authentication;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// Checks periodically that a peer can be dialed. A working connection does not prove this, because the peer may have opened it.
/// A probe ends after authentication, so it never replaces that connection.
/// </summary>
internal sealed class DialProbe(NodeId peer, PeerConnector connector, TransportOptions options, IPeerHandler handler)
{
    private const int IntervalsAfterSuccess = 15;

    private int _intervalsLeft;

    /// <summary>Ends the pause after a successful probe, because the peer may have restarted elsewhere. Thread-safe.</summary>
    public void Reset() => Volatile.Write(ref _intervalsLeft, 0);

    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (true)
            {
                await Task.Delay(options.ProbeIntervalMs, stopping);
                if (Interlocked.Decrement(ref _intervalsLeft) > 0)
                    continue;
                Volatile.Write(ref _intervalsLeft, IntervalsAfterSuccess);
                string address = connector.Address;
                string? failure = await DialAsync(stopping);
                stopping.ThrowIfCancellationRequested();
                if (failure is not null)
                    Reset();
                handler.Probed(peer, address, failure);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The link is closing.
        }
        catch (Exception exception)
        {
            options.OnUnexpectedError(exception);
        }
    }

    /// <summary>Returns why the dial failed, or null if it succeeded.</summary>
    private async Task<string?> DialAsync(CancellationToken stopping)
    {
        DialStage stage = DialStage.Resolving;
        try
        {
            using PeerConnection connection = await connector.ConnectAsync(reached => stage = reached, stopping);
            return connection.RemoteNode == peer ? null : $"node {connection.RemoteNode} responded instead";
        }
        catch (Exception exception) when (exception is AuthenticationException || PeerConnection.IsConnectionError(exception))
        {
            return DialFailure.Describe(exception, stage);
        }
    }
}
