using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace RaftQueue.Server.Hosting;

/// <summary>
/// Reports the end of a connection's input only after the bytes before it have been offered to the reader. Kestrel treats even a
/// complete body as truncated if it sees both together, which would lose the acks of a worker that left during a stall.
/// </summary>
internal sealed class DrainingTransport(IDuplexPipe transport) : PipeReader, IDuplexPipe
{
    private readonly PipeReader _input = transport.Input;
    private long _offeredBytes;

    public PipeReader Input => this;

    public PipeWriter Output { get; } = transport.Output;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        DeferEnd(await _input.ReadAsync(cancellationToken));

    public override bool TryRead(out ReadResult result)
    {
        bool isRead = _input.TryRead(out result);
        result = DeferEnd(result);
        return isRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => _input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    /// <summary>
    /// A reader that has consumed nothing since the last offer needs more bytes, and must learn that none follow.
    /// </summary>
    private ReadResult DeferEnd(ReadResult result)
    {
        if (!result.IsCompleted || result.Buffer.IsEmpty || result.Buffer.Length == _offeredBytes)
            return result;
        _offeredBytes = result.Buffer.Length;
        return new ReadResult(result.Buffer, result.IsCanceled, isCompleted: false);
    }
}
