namespace RaftQueue.Output;

internal static class Words
{
    /// <summary>The text that replaces a payload that the server withheld.</summary>
    public const string Hidden = "hidden (the token was created without --payloads)";

    /// <summary>Formats a count with its noun, such as <c>1 job</c> or <c>2 jobs</c>.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";
}
