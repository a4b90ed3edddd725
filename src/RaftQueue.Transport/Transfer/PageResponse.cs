using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>The response to a <see cref="PageRequest"/>.</summary>
/// <param name="Found">Whether each requested page was found. Empty if the checkpoint is no longer retained.</param>
/// <param name="Contents">The pages that were found, concatenated.</param>
internal sealed record PageResponse(IReadOnlyList<bool> Found, ReadOnlyMemory<byte> Contents) : IControlMessage<PageResponse>
{
    /// <summary>Reads the requested pages into <paramref name="buffer"/>. The response refers to that buffer.</summary>
    public static PageResponse Read(ITransferReader reader, PageName[] names, Memory<byte> buffer)
    {
        bool[] found = new bool[names.Length];
        return reader.TryRead(names, found, buffer.Span, out int written)
            ? new PageResponse(found, buffer[..written])
            : new PageResponse([], default);
    }

    public static int FieldCount => 2;

    public static PageResponse ReadFields(ref MessagePackReader reader) => new(reader.ReadFlags(), reader.ReadBinary());

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteFlags(Found);
        writer.WriteBinary(Contents.Span);
    }

    public bool IsValid() => Contents.Length <= TransferLimits.MaxContentBytes;

    /// <summary>
    /// Converts this response to a <see cref="TransferReadResult"/>. Returns null if the response is invalid, because its page
    /// count or size does not match the pages requested in <c>names</c>.
    /// </summary>
    public TransferReadResult? ToResult(PageName[] names)
    {
        if (Found.Count == 0)
            return TransferReadResult.Gone;
        bool fits =
            Found.Count == names.Length && Contents.Length == names.Where((_, i) => Found[i]).Sum(name => name.ContentBytes);
        return fits ? new TransferReadResult(names, Found, Contents, IsGone: false, null) : null;
    }
}
