using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A request for pages and tree nodes of the open checkpoint.</summary>
[MessagePackObject]
internal sealed record PageRequest([property: Key(0)] PageName[] Names) : IControlMessage
{
    public bool IsValid() =>
        Names is { Length: > 0 and <= TransferLimits.MaxNames } && Array.TrueForAll(Names, name => name.IsValid);
}
