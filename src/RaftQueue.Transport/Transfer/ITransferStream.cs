using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// A stream for requesting the pages of a peer's checkpoint. Requests may be pipelined, and responses arrive in the same order.
/// Used by one thread at a time. The stream cannot be used after the connection breaks. Only cancellation throws.
/// </summary>
public interface ITransferStream : IAsyncDisposable
{
    /// <summary>Gets the sender's metadata for the most recently opened checkpoint.</summary>
    ReadOnlyMemory<byte> Info { get; }

    /// <summary>Gets the number of outstanding requests, at most <see cref="TransferLimits.MaxOutstanding"/>.</summary>
    int Outstanding { get; }

    /// <summary>
    /// Requests up to <see cref="TransferLimits.MaxNames"/> data pages or hash tree nodes of the checkpoint. Returns null on
    /// success, or the reason why the stream is broken.
    /// </summary>
    ValueTask<string?> RequestAsync(ReadOnlyMemory<PageName> names, CancellationToken cancellation);

    /// <summary>Reads the response to the oldest outstanding request.</summary>
    ValueTask<TransferReadResult> ReadAsync(CancellationToken cancellation);

    /// <summary>
    /// Replaces the open checkpoint with the sender's newest one. No request may be outstanding. Returns <c>Opened</c>,
    /// <see cref="TransferOutcome.NotAvailable"/>, or <see cref="TransferOutcome.Unreachable"/> if the connection broke.
    /// </summary>
    ValueTask<TransferOutcome> ReopenAsync(LogIndex atLeast, CancellationToken cancellation);
}
