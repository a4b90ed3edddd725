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
        Option(name, description, "2030-01-31T12:00:00Z", Parse, "2030-01-31T12:00:00+01:00");

    /// <summary>Like <see cref="Option(string, string)"/>, but a duration also stands for the time that long ago.</summary>
    public static Option<DateTimeOffset?> PastOption(string name, string description) =>
        Option(name, description, "TIME", static text => Parse(text) ?? Ago(text), "2h for two hours ago");

    public static string? Text(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private static Option<DateTimeOffset?> Option(
        string name,
        string description,
        string helpName,
        Func<string, DateTimeOffset?> parse,
        string otherExample
    ) =>
        new(name)
        {
            Description = description,
            HelpName = helpName,
            CustomParser = result =>
            {
                string text = result.Tokens.Single().Value;
                DateTimeOffset? time = parse(text);
                if (time is null)
                    result.AddError(
                        $"\"{text}\" is not a valid time; use a value such as 2030-01-31T12:00:00Z or {otherExample}."
                    );
                return time;
            },
        };

    private static DateTimeOffset? Parse(string text) =>
        DateTimeOffset.TryParseExact(
            text,
            Formats,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out DateTimeOffset time
        )
            ? time
            : null;

    private static DateTimeOffset? Ago(string text) =>
        Durations.Parse(text) is { } period && period < DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch
            ? DateTimeOffset.UtcNow - period
            : null;
}
