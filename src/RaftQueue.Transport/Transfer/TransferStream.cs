using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>The receiving side of one transfer connection.</summary>
internal sealed class TransferStream(PeerConnection connection, ShardId shard, int idleMs) : ITransferStream
{
    private readonly Queue<PageName[]> _questions = new();
    private string? _broken;

    public ReadOnlyMemory<byte> Info { get; private set; }

    public int Unanswered => _questions.Count;

    public async ValueTask<string?> AskAsync(ReadOnlyMemory<PageName> names, CancellationToken cancellation)
    {
        Invariant.That(names.Length is > 0 and <= TransferLimits.MaxNames, "the number of names in a request is within the limit");
        Invariant.That(Unanswered < TransferLimits.MaxUnanswered, "the number of outstanding requests is within the limit");
        if (_broken is not null) return _broken;
        try
        {
            var question = new PageQuestion(names.ToArray());
            using CancellationTokenSource limit = Limit(cancellation);
            await connection.WriteAsync(FrameKind.PageQuestion, question, limit.Token);
            _questions.Enqueue(question.Names);
            return null;
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            return _broken = exception.Message;
        }
    }

    public async ValueTask<TransferAnswer> ReadAsync(CancellationToken cancellation)
    {
        Invariant.That(_questions.Count > 0, "a response is read only while a request is outstanding");
        if (_broken is not null) return TransferAnswer.Break(_broken);
        try
        {
            using CancellationTokenSource limit = Limit(cancellation);
            (FrameHeader header, byte[] payload) = await connection.ReadAsync(limit.Token);
            PageName[] names = _questions.Dequeue();
            if (header.Kind == FrameKind.PageAnswer && ControlMessageCodec.TryDecode(payload, out PageAnswer? said) && said.To(names) is { } answer) return answer;
            return TransferAnswer.Break(_broken = "the response does not match the request");
        }
        catch (Exception exception) when (PeerConnection.IsConnectionError(exception) && !cancellation.IsCancellationRequested)
        {
            return TransferAnswer.Break(_broken = exception.Message);
        }
    }

    public async ValueTask<TransferOutcome> OpenAgainAsync(LogIndex atLeast, CancellationToken cancellation)
    {
        Invariant.That(_questions.Count == 0, "another checkpoint is opened only when no request is outstanding");
        if (_broken is not null) return TransferOutcome.Unreachable;
        try
        {
            using CancellationTokenSource limit = Limit(cancellation);
            return await OpenAsync(atLeast, limit.Token);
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

    private CancellationTokenSource Limit(CancellationToken cancellation)
    {
        var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(idleMs);
        return limit;
    }
}
