using System.CommandLine;
using System.Globalization;

namespace RaftQueue.Commands;

/// <summary>
/// Parses and formats RFC 3339 timestamps. The framework's default parser is too lenient: it reads "8 March" as March 1, 2008,
/// and "1.5" as January 5.
/// </summary>
internal static class Times
{
    private static readonly string[] Formats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK"];

    /// <summary>Creates an option whose value is a timestamp. A value without an offset is UTC.</summary>
    public static Option<DateTimeOffset?> Option(string name, string description) =>
        new(name)
        {
            Description = description,
            HelpName = "2030-01-31T12:00:00Z",
            CustomParser = result =>
            {
                string text = result.Tokens.Single().Value;
                if (Parse(text) is { } time)
                    return time;
                result.AddError(
                    $"\"{text}\" is not a valid time; use a value such as 2030-01-31T12:00:00Z or 2030-01-31T12:00:00+01:00."
                );
                return null;
            },
        };

    /// <summary>Returns null if the text is not a timestamp.</summary>
    public static DateTimeOffset? Parse(string text) =>
        DateTimeOffset.TryParseExact(
            text,
            Formats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? time
            : null;

    /// <summary>Returns whether a valid timestamp ends with <c>Z</c> or an offset.</summary>
    public static bool HasOffset(string text) =>
        DateTime.ParseExact(text, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal).Kind
        == DateTimeKind.Utc;

    public static string? Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}
