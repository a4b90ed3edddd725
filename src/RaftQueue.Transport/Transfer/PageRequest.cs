using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A request for data pages and hash tree nodes of the checkpoint that is open on this connection.</summary>
[MessagePackObject]
internal sealed record PageRequest([property: Key(0)] PageName[] Names) : IControlMessage
{
    public bool IsValid() =>
        Names is { Length: > 0 and <= TransferLimits.MaxNames } && Array.TrueForAll(Names, name => name.IsValid);
}
