using MessagePack;
using RaftQueue.Primitives;

namespace RaftQueue.Transport;

/// <summary>A request for data pages and hash tree nodes of the checkpoint that is open on this connection.</summary>
internal sealed record PageRequest(PageName[] Names) : IControlMessage<PageRequest>
{
    private const int NameFieldCount = 3;

    public static int FieldCount => 1;

    public static PageRequest ReadFields(ref MessagePackReader reader)
    {
        var names = new PageName[reader.ReadCount(max: TransferLimits.MaxNames)];
        for (int i = 0; i < names.Length; i++)
        {
            int fields = reader.ReadCount(min: NameFieldCount);
            names[i] = new PageName(reader.ReadInt32(), reader.ReadUInt32(), reader.ReadUInt64());
            reader.SkipFields(fields - NameFieldCount);
        }

        return new PageRequest(names);
    }

    public void WriteFields(ref MessagePackWriter writer)
    {
        writer.WriteArrayHeader(Names.Length);
        foreach (PageName name in Names)
        {
            writer.WriteArrayHeader(NameFieldCount);
            writer.WriteInt32(name.Level);
            writer.WriteUInt32(name.Number);
            writer.WriteUInt64(name.Hash);
        }
    }

    public bool IsValid() =>
        Names is { Length: > 0 and <= TransferLimits.MaxNames } && Array.TrueForAll(Names, name => name.IsValid);
}
