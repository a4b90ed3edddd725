using System.Globalization;
using RaftQueue.Client.Administration;

namespace RaftQueue.Commands;

/// <summary>Parses and formats human-readable rates, such as 10/s.</summary>
internal static class Rates
{
    /// <summary>Parses the value of <c>--rate</c>. Returns null for <c>none</c>.</summary>
    public static QueueRate? Read(string text)
    {
        if (text == "none")
            return null;
        string[] parts = text.Split('/');
        if (
            parts.Length == 2
            && long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out long permits)
            && (Durations.Parse(parts[1]) ?? Durations.Parse("1" + parts[1])) is { } period
        )
            return new QueueRate(permits, period);
        throw new UsageException($"--rate is \"{text}\"; expected a rate such as 10/s, 100/m or 1/500ms, or none.");
    }

    public static string Text(QueueRate rate)
    {
        string period = Durations.Text(rate.Per);
        return $"{rate.Permits}/{(period is "1s" or "1m" or "1h" or "1d" ? period[1..] : period)}";
    }
}
