using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Dials a peer to fetch one checkpoint, with the same handshake as any other connection.</summary>
/// <param name="find">Returns the connector of a member, or null for a node that is not a member.</param>
internal sealed class TransferClient(TransportOptions options, Func<NodeId, PeerConnector?> find, Func<IPeerHandler> handler)
    : ITransferClient
{
    private readonly GrowingTimeout _idle = new(options.TransferIdleMs);

    public async Task<TransferOpening> OpenAsync(NodeId from, ShardId shard, LogIndex atLeast, CancellationToken cancellation)
    {
        if (find(from) is not { } connector)
            return new TransferOpening(TransferOutcome.Unreachable, null, $"node {from} is not a member");
        PeerConnection? connection = null;
        try
        {
            connection = await connector.ConnectAsync(onStage: null, cancellation);
            var hello = new HelloMessage(ConnectionPurpose.Transfer, false, handler().OurHandshake(from));
            HandshakeResult response = await connector.HandshakeAsync(connection, hello, cancellation);
            if (response.Theirs is null)
                return new TransferOpening(TransferOutcome.Refused, null, response.Rejection);
            connection.CompleteHandshake(hello.Handshake, response.Theirs, handler());
            // The idle timeout grows for a slow sender, but a dead link is still detected in the initial time.
            connection.AcknowledgmentTimeout.Set(options.TransferIdleMs, keepAlive: true);
            var stream = new TransferStream(connection, shard, _idle);
            TransferOutcome outcome = await _idle.RunAsync(limit => stream.OpenAsync(atLeast, limit), cancellation);
            if (outcome != TransferOutcome.Opened)
                return new TransferOpening(outcome, null, $"node {from}: {outcome}");
            connection = null;
            return new TransferOpening(TransferOutcome.Opened, stream, null);
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            return new TransferOpening(TransferOutcome.Unreachable, null, exception.Message);
        }
        finally
        {
            connection?.Dispose();
        }
    }
}
