using System.CommandLine;
using System.Globalization;
using System.Text.RegularExpressions;

namespace RaftQueue.Commands;

/// <summary>Parses and formats human-readable durations: 250ms, 30s, 5m, 2h, 1d, and combinations such as 1h30m.</summary>
internal static partial class Durations
{
    private static readonly (string Unit, long Milliseconds)[] Units =
    [
        ("d", 86_400_000),
        ("h", 3_600_000),
        ("m", 60_000),
        ("s", 1000),
        ("ms", 1),
    ];

    public static Option<TimeSpan?> Option(string name, string example, string description) =>
        new(name)
        {
            Description = description,
            HelpName = example,
            CustomParser = result =>
            {
                string text = result.Tokens.Single().Value;
                TimeSpan? value = Parse(text);
                if (value is null)
                    result.AddError($"\"{text}\" is not a valid duration; use a value such as 250ms, 30s, 5m, 2h, 1d or 1h30m.");
                return value;
            },
        };

    /// <summary>Formats a duration in its shortest form, truncated to milliseconds.</summary>
    public static string Text(TimeSpan value)
    {
        long left = (long)value.TotalMilliseconds;
        string text = "";
        foreach ((string unit, long milliseconds) in Units)
        {
            if (left >= milliseconds)
                text += $"{left / milliseconds}{unit}";
            left %= milliseconds;
        }

        return text;
    }

    /// <summary>Formats a duration with at most its two largest units, such as 12s, 5m30s or 3d4h.</summary>
    public static string Approximate(TimeSpan value)
    {
        long milliseconds = Math.Max(0, (long)value.TotalMilliseconds);
        long finest = milliseconds switch
        {
            < 1000 => 1,
            < 3_600_000 => 1000,
            < 86_400_000 => 60_000,
            _ => 3_600_000,
        };
        return milliseconds == 0 ? "0s" : Text(TimeSpan.FromMilliseconds(milliseconds / finest * finest));
    }

    /// <summary>Parses a duration. Returns null if it is invalid.</summary>
    public static TimeSpan? Parse(string text)
    {
        Match match = Sum().Match(text);
        double milliseconds = match
            .Groups["number"]
            .Captures.Zip(match.Groups["unit"].Captures, (number, unit) =>
                double.Parse(number.ValueSpan, CultureInfo.InvariantCulture)
                * Units.First(known => known.Unit == unit.Value).Milliseconds
            )
            .Sum();
        return match.Success && milliseconds < TimeSpan.MaxValue.TotalMilliseconds
            ? TimeSpan.FromMilliseconds(milliseconds)
            : null;
    }

    [GeneratedRegex(@"^((?<number>[0-9]+)(?<unit>ms|s|m|h|d))+\z", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex Sum();
}
