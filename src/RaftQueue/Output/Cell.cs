namespace RaftQueue.Output;

internal readonly record struct Cell(string Text, ConsoleColor? Color = null)
{
    public static implicit operator Cell(string text) => new(text);

    /// <summary>Returns a cell with a count, or an empty cell if the count is 0.</summary>
    public static Cell NonZero(long count) => count == 0 ? "" : $"{count}";
}
