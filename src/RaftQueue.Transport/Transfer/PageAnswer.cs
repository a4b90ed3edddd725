using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>The response to a <see cref="PageQuestion"/>.</summary>
/// <param name="Found">Whether each name was found. Empty if the checkpoint is no longer retained.</param>
/// <param name="Contents">The pages that were found, concatenated.</param>
[MessagePackObject]
internal sealed record PageAnswer([property: Key(0)] IReadOnlyList<bool> Found, [property: Key(1)] ReadOnlyMemory<byte> Contents) : IControlMessage
{
    /// <summary>Reads the requested pages into <paramref name="room"/>. The response refers to that buffer.</summary>
    public static PageAnswer Read(ITransferReader reader, PageName[] names, Memory<byte> room)
    {
        bool[] found = new bool[names.Length];
        return reader.TryRead(names, found, room.Span, out int written) ? new PageAnswer(found, room[..written]) : new PageAnswer([], default);
    }

    public bool IsPossible() => Contents.Length <= TransferLimits.MaxContentBytes;

    /// <summary>Converts this response, or returns null if it does not match a request for these names.</summary>
    public TransferAnswer? To(PageName[] names)
    {
        if (Found.Count == 0) return TransferAnswer.Gone;
        bool fits = Found.Count == names.Length && Contents.Length == names.Where((_, i) => Found[i]).Sum(name => name.ContentBytes);
        return fits ? new TransferAnswer(names, Found, Contents, IsGone: false, null) : null;
    }
}
