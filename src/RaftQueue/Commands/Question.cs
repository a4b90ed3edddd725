namespace RaftQueue.Commands;

/// <summary>Asks the person at the terminal for a confirmation.</summary>
internal static class Question
{
    /// <summary>Whether someone can see a question on standard error, and answer it.</summary>
    public static bool CanAsk => !Console.IsInputRedirected && !Console.IsErrorRedirected;

    /// <summary>Returns false for any answer but yes, and without a terminal.</summary>
    public static bool IsConfirmed(string question)
    {
        if (!CanAsk)
            return false;
        Console.Error.Write($"{question} [y/N] ");
        return Console.ReadLine()?.Trim().ToUpperInvariant() is "Y" or "YES";
    }
}
