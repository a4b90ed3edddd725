using RaftQueue.Primitives;

namespace RaftQueue.Transport;

internal sealed class TransferStream(PeerConnection connection, ShardId shard, GrowingTimeout idle) : ITransferStream
{
    private readonly Queue<PageName[]> _requests = new();
    private string? _broken;

    public ReadOnlyMemory<byte> Info { get; private set; }

    public int Outstanding => _requests.Count;

    public async ValueTask<string?> RequestAsync(ReadOnlyMemory<PageName> names, CancellationToken cancellation)
    {
        Invariant.That(
            names.Length is > 0 and <= TransferLimits.MaxNames,
            "the number of names in a request is within the limit"
        );
        Invariant.That(Outstanding < TransferLimits.MaxOutstanding, "the number of outstanding requests is within the limit");
        if (_broken is not null)
            return _broken;
        try
        {
            var request = new PageRequest(names.ToArray());
            await idle.RunAsync(limit => connection.WriteAsync(FrameKind.PageRequest, request, limit), cancellation);
            _requests.Enqueue(request.Names);
            return null;
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            return _broken = exception.Message;
        }
    }

    public async ValueTask<TransferReadResult> ReadAsync(CancellationToken cancellation)
    {
        Invariant.That(_requests.Count > 0, "a response is read only while a request is outstanding");
        if (_broken is not null)
            return TransferReadResult.Break(_broken);
        try
        {
            (FrameHeader header, byte[] payload) = await idle.RunAsync(connection.ReadAsync, cancellation);
            PageName[] names = _requests.Dequeue();
            if (
                header.Kind == FrameKind.PageResponse
                && ControlMessageCodec.TryDecode(payload, out PageResponse? response)
                && response.ToResult(names) is { } result
            )
                return result;
            return TransferReadResult.Break(_broken = "the response does not match the request");
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            return TransferReadResult.Break(_broken = exception.Message);
        }
    }

    public async ValueTask<TransferOutcome> ReopenAsync(LogIndex atLeast, CancellationToken cancellation)
    {
        Invariant.That(_requests.Count == 0, "another checkpoint is opened only when no request is outstanding");
        if (_broken is not null)
            return TransferOutcome.Unreachable;
        try
        {
            return await idle.RunAsync(limit => OpenAsync(atLeast, limit), cancellation);
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            _broken = exception.Message;
            return TransferOutcome.Unreachable;
        }
    }

    public ValueTask DisposeAsync()
    {
        connection.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Opens a checkpoint. Propagates socket exceptions, and throws <see cref="IOException"/> for an invalid response.
    /// </summary>
    public async ValueTask<TransferOutcome> OpenAsync(LogIndex atLeast, CancellationToken limit)
    {
        await connection.WriteAsync(FrameKind.TransferRequest, new TransferRequest(shard, atLeast), limit);
        (FrameHeader header, byte[] bytes) = await connection.ReadAsync(limit);
        if (header.Kind != FrameKind.TransferHead || !ControlMessageCodec.TryDecode(bytes, out TransferHead? head))
            throw new IOException("invalid response to a transfer request");
        Info = head.Info;
        return head.Outcome;
    }
}
