using System.Text.RegularExpressions;

namespace RaftQueue.JobService;

/// <summary>
/// Finds the most informative line of an error, which can also be the end of a command's standard error. Keep it in sync with
/// the dashboard's format.js.
/// </summary>
public static partial class ErrorHeadline
{
    private const RegexOptions Options = RegexOptions.ExplicitCapture | RegexOptions.IgnorePatternWhitespace;
    private const int MatchTimeoutMs = 10_000;

    /// <summary>Returns the exception that ends a traceback, begins the text or precedes a stack, or the last line.</summary>
    public static string Of(string text)
    {
        string[] lines = [.. text.Split('\n').Select(static line => line.TrimEnd()).Where(static line => line.Length > 0)];
        int traceback = Array.LastIndexOf(lines, "Traceback (most recent call last):");
        if (traceback >= 0)
            return lines[(traceback + 1)..].FirstOrDefault(static line => !char.IsWhiteSpace(line[0]), lines[^1]).Trim();
        // A worker's error begins with its summary, which explanations and causes may follow.
        if (lines is [var first, ..] && ExceptionStart().IsMatch(first))
            return first;
        int stack = Array.FindIndex(lines, StackFrame().IsMatch);
        if (stack <= 0)
            return lines.LastOrDefault("").Trim();
        // A message can have several lines, and other output can precede it.
        return lines[..stack].LastOrDefault(ExceptionStart().IsMatch, lines[stack - 1]).Trim();
    }

    [GeneratedRegex(
        """
            ^\s+at\s | ^\s--->\s                            # .NET, Java, JavaScript
            | ^\s+from\s.+:\d+:in\s | ^\S+:\d+:in\s[`'][^']*'$  # Ruby
            | ^\s+File\s".+",\sline\s\d+                    # Python
            | ^goroutine\s\d+\s | ^in\s\S+\.go:\d+          # Go
            | ^(PHP\s)?Stack\strace:$ | ^\#0\s              # PHP
            | ^stack\sbacktrace:$ | ^note:\srun\swith\s     # Rust
            """,
        Options,
        MatchTimeoutMs
    )]
    private static partial Regex StackFrame();

    [GeneratedRegex(
        """
            ^([\w.:\\]*(Error|Exception)\b | \w+((::|\.|\\)\w+)+:\s | panic:\s | Unhandled\sexception | (PHP\s)?Fatal\serror
            | Step\s".*"\sfailed)
            """,
        Options,
        MatchTimeoutMs
    )]
    private static partial Regex ExceptionStart();
}
