using System.Globalization;

namespace RaftQueue.Pages;

/// <summary>The number of a page, the same on every replica. Zero is no page; page 1 is the root page.</summary>
public readonly record struct PageNumber(uint Value)
{
    public static PageNumber Null => default;

    /// <summary>The page that <see cref="PageStore.Create"/> allocates. It is never freed.</summary>
    public static PageNumber Root => new(1);

    public bool IsNull => Value == 0;

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
