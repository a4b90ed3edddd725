using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>An open, immutable checkpoint. Used by one thread at a time.</summary>
public interface ITransferReader : IDisposable
{
    /// <summary>
    /// Gets the checkpoint's metadata, which the receiver needs before it can request pages. It is opaque to the transport and at
    /// most <see cref="TransferLimits.MaxInfoBytes"/> bytes.
    /// </summary>
    ReadOnlyMemory<byte> InfoBytes { get; }

    /// <summary>
    /// Writes the checkpoint pages that <c>names</c> identifies contiguously into <paramref name="contents"/>, and reports in
    /// <c>found</c> whether each one exists. Returns false if the checkpoint is no longer retained, in which case the receiver
    /// opens a newer one. May block on disk I/O.
    /// </summary>
    bool TryRead(ReadOnlySpan<PageName> names, Span<bool> found, Span<byte> contents, out int written);
}
