using System.Globalization;

namespace RaftQueue.Commands;

/// <summary>Parses and formats human-readable sizes, such as 10GiB.</summary>
internal static class Sizes
{
    private static readonly (string Name, long Bytes)[] Units =
    [
        ("TiB", 1L << 40),
        ("GiB", 1L << 30),
        ("MiB", 1L << 20),
        ("KiB", 1L << 10),
        ("TB", 1_000_000_000_000),
        ("GB", 1_000_000_000),
        ("MB", 1_000_000),
        ("kB", 1_000),
        ("B", 1),
        ("", 1),
    ];

    /// <summary>Returns the number of bytes, rounded down, or null if the text is not a size.</summary>
    public static long? Parse(string text)
    {
        (string name, long bytes) = Units.First(unit => text.EndsWith(unit.Name, StringComparison.OrdinalIgnoreCase));
        NumberStyles style = NumberStyles.AllowTrailingWhite | (bytes > 1 ? NumberStyles.AllowDecimalPoint : NumberStyles.None);
        return
            decimal.TryParse(text[..^name.Length], style, CultureInfo.InvariantCulture, out decimal count)
            && count <= long.MaxValue / bytes
            ? (long)(count * bytes)
            : null;
    }

    public static string Text(long bytes)
    {
        foreach ((string name, long size) in Units.Where(unit => unit.Name.Contains('i', StringComparison.Ordinal)))
        {
            if (bytes >= size)
                return string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / size:0.#} {name}");
        }

        return $"{bytes} B";
    }
}
