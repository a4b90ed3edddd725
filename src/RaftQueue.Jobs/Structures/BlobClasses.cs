namespace RaftQueue.Jobs.Structures;

/// <summary>The cell sizes of <see cref="BlobStore"/>. They are part of the state's format.</summary>
internal static class BlobClasses
{
    /// <summary>
    /// The maximum length of a blob that is stored in a cell, a fixed-size part of a page shared with other blobs. A longer blob
    /// gets its own chain of pages.
    /// </summary>
    public const int MaxCell = 2032;

    private const int Step = 8;

    private static readonly CellPage[] Layouts = CreateLayouts();
    private static readonly byte[] ClassByStep = CreateClassMap();

    public static int Count => Layouts.Length;

    /// <summary>
    /// Returns the smallest size class that fits <paramref name="length"/>, which must not exceed <see cref="MaxCell"/>.
    /// </summary>
    public static int Of(int length) => ClassByStep[(length + Step - 1) / Step];

    public static CellPage Layout(int sizeClass) => Layouts[sizeClass];

    private static CellPage[] CreateLayouts()
    {
        int[] large = [288, 312, 336, 368, 400, 448, 504, 576, 672, 808, 1016, 1352, MaxCell];
        var layouts = new List<CellPage>();
        for (int size = 16; size <= 256; size += Step)
            layouts.Add(new CellPage(size));
        foreach (int size in large)
            layouts.Add(new CellPage(size));
        return [.. layouts];
    }

    private static byte[] CreateClassMap()
    {
        var map = new byte[MaxCell / Step + 1];
        byte sizeClass = 0;
        for (int i = 0; i < map.Length; i++)
        {
            if (i * Step > Layouts[sizeClass].CellSize)
                sizeClass++;
            map[i] = sizeClass;
        }

        return map;
    }
}
