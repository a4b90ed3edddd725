using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>Dials a peer to fetch one checkpoint, with the same handshake as any other connection.</summary>
/// <param name="find">Returns the address of a member, or null for a node that is not a member.</param>
internal sealed class TransferClient(TransportOptions options, Func<NodeId, string?> find, Func<IPeerHandler> handler)
    : ITransferClient
{
    public async Task<TransferOpening> OpenAsync(NodeId from, ShardId shard, LogIndex atLeast, CancellationToken cancellation)
    {
        if (find(from) is not { } address)
            return new TransferOpening(TransferOutcome.Unreachable, null, $"node {from} is not a member");
        PeerConnection? connection = null;
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            connection = await PeerConnector.ConnectAsync(from, address, options, limit);
            limit.CancelAfter(options.HandshakeTimeoutMs);
            var hello = new HelloMessage(ConnectionPurpose.Transfer, false, handler().OurHandshake(from));
            HandshakeResult response = await PeerConnector.HandshakeAsync(connection, hello, limit.Token);
            if (response.Theirs is null)
                return new TransferOpening(TransferOutcome.Refused, null, response.Refusal);
            connection.CompleteHandshake(hello.Handshake, response.Theirs, handler());
            limit.CancelAfter(options.TransferIdleMs);
            var stream = new TransferStream(connection, shard, options.TransferIdleMs);
            TransferOutcome outcome = await stream.OpenAsync(atLeast, limit.Token);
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
