using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The response to a <see cref="TransferRequest"/>: whether a checkpoint was opened and, if so, its metadata. It is encoded as
/// the MessagePack array <c>[ outcome, info bin ]</c>.
/// </summary>
[MessagePackObject]
internal sealed record TransferHead([property: Key(0)] TransferOutcome Outcome, [property: Key(1)] ReadOnlyMemory<byte> Info)
    : IControlMessage
{
    /// <summary>
    /// Creates the response for the checkpoint that a request opened. <paramref name="reader"/> is null if none is available.
    /// </summary>
    public static TransferHead Of(ITransferReader? reader)
    {
        Invariant.That(
            reader is null || reader.InfoBytes.Length <= TransferLimits.MaxInfoBytes,
            "a checkpoint's info is within the size limit"
        );
        return reader is null
            ? new TransferHead(TransferOutcome.NotAvailable, default)
            : new TransferHead(TransferOutcome.Opened, reader.InfoBytes);
    }

    public bool IsValid() => Outcome <= TransferOutcome.NotAvailable && Info.Length <= TransferLimits.MaxInfoBytes;
}
