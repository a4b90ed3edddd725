using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A request for pages and tree nodes of the open checkpoint.</summary>
[MessagePackObject]
internal sealed record PageQuestion([property: Key(0)] PageName[] Names) : IControlMessage
{
    public bool IsPossible() => Names is { Length: > 0 and <= TransferLimits.MaxNames } && Array.TrueForAll(Names, name => name.IsPossible);
}
