namespace RaftQueue.Primitives;

/// <summary>
/// Identifies a checkpoint page or page table node by its position and content hash, so that the name means the same on every
/// cluster node.
/// </summary>
/// <param name="Level">0 for a page, 1 for a table leaf, 2 for a middle node and 3 for the root.</param>
/// <param name="Number">The page number. For a table node, the number of its first page divided by 256 once per level.</param>
/// <param name="Hash">The content hash. It is never zero, because zero means absent.</param>
public readonly record struct PageName(int Level, uint Number, ulong Hash)
{
    public const int RootLevel = 3;

    /// <summary>The size of a page in bytes.</summary>
    public const int PageBytes = 4096;

    /// <summary>
    /// The size of an encoded table node: the hashes of its 256 children as little-endian u64 values, with zero for none.
    /// </summary>
    public const int NodeBytes = 256 * 8;

    private const int PageBits = 24;
    private const int FanOutBits = 8;

    public static PageName Root(ulong hash) => new(RootLevel, 0, hash);

    /// <summary>The size of the named content in bytes.</summary>
    public int ContentBytes => Level == 0 ? PageBytes : NodeBytes;

    /// <summary>Whether the level, number and hash are within their valid ranges.</summary>
    public bool IsValid =>
        Level is >= 0 and <= RootLevel
        && Hash != 0
        && Number >> (PageBits - (FanOutBits * Level)) == 0
        && (Level > 0 || Number > 0);
}
