namespace RaftQueue.Output;

/// <summary>
/// A progress line on standard error. On a terminal it is updated in place, and otherwise it is written periodically.
/// </summary>
/// <param name="period">The interval between lines if standard error is redirected, or null to write none.</param>
internal sealed class ProgressLine(TimeSpan? period)
{
    private long _shownAt = Environment.TickCount64;
    private int _width;

    /// <summary>
    /// Gets whether the caller should update the line now: always on a terminal, and otherwise once per period.
    /// </summary>
    public bool IsDue =>
        !Console.IsErrorRedirected || (period is { } wait && Environment.TickCount64 - _shownAt >= wait.TotalMilliseconds);

    public void Show(string line)
    {
        _shownAt = Environment.TickCount64;
        if (Console.IsErrorRedirected)
        {
            Console.Error.WriteLine(line);
            return;
        }

        Console.Error.Write("\r" + line.PadRight(_width));
        _width = line.Length;
    }

    /// <summary>Erases the line.</summary>
    public void End()
    {
        if (_width > 0)
            Console.Error.Write("\r" + new string(' ', _width) + "\r");
        _width = 0;
    }
}
