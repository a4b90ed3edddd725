namespace RaftQueue.Jobs.Structures;

/// <summary>The location and length of a blob in a <see cref="BlobStore"/>. The value 0 references no blob.</summary>
public readonly record struct BlobRef(ulong Value)
{
    public static BlobRef None => default;

    public bool IsNone => Value == 0;

    // Bits 0..31 hold the page. For a cell, bits 32..39 hold the cell and bits 40..62 the length. For a chain, bit 63 is set and
    // bits 32..56 hold the length.
    private const ulong ChainBit = 1UL << 63;

    internal uint Page => (uint)Value;

    internal bool IsChain => (Value & ChainBit) != 0;

    internal int Cell => (byte)(Value >> 32);

    internal int Length => IsChain ? (int)((Value & ~ChainBit) >> 32) : (int)(Value >> 40);

    internal static BlobRef InCell(uint page, int cell, int length) =>
        new(page | ((ulong)(uint)cell << 32) | ((ulong)(uint)length << 40));

    internal static BlobRef InChain(uint page, int length) => new(page | ((ulong)(uint)length << 32) | ChainBit);
}
