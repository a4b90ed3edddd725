using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>
/// The response to a <see cref="TransferRequest"/>: whether a checkpoint was opened and, if so, its metadata. It is encoded as
/// the MessagePack array <c>[ outcome, info bin ]</c>.
/// </summary>
internal sealed record TransferHead(TransferOutcome Outcome, ReadOnlyMemory<byte> Info) : IControlMessage<TransferHead>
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

    public static int FieldCount => 2;

    /// <summary>Reads the fields. An outcome that a newer release added means that no checkpoint was opened.</summary>
    public static TransferHead ReadFields(ref MessagePackReader reader) =>
        new(
            reader.ReadByte() == (byte)TransferOutcome.Opened ? TransferOutcome.Opened : TransferOutcome.NotAvailable,
            reader.ReadBinary()
        );

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteByte((byte)Outcome);
        writer.WriteBinary(Info.Span);
    }

    public bool IsValid() => Info.Length <= TransferLimits.MaxInfoBytes;
}
