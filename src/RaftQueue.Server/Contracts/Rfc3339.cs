using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Converts between RFC 3339 times and Unix milliseconds. Input may have any offset; output is UTC with milliseconds.
/// </summary>
public static partial class Rfc3339
{
    /// <summary>The number of characters that <see cref="Format"/> writes.</summary>
    public const int Length = 24;

    /// <summary>The number of characters up to the end of the minutes.</summary>
    private const int MinuteLength = 16;

    /// <summary>The platform's parsers accept more than RFC 3339, such as a time without an offset.</summary>
    [GeneratedRegex(
        @"^\d{4}-\d\d-\d\dT([01]\d|2[0-3]):\d\d:([0-5]\d|60)(\.\d+)?(Z|[+-]([01]\d|2[0-3]):[0-5]\d)\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex Syntax { get; }

    /// <summary>
    /// Parses <c>2026-01-31T12:00:00[.fraction](Z|±hh:mm)</c>. Fractions are truncated to milliseconds. Times before 1970 yield
    /// 0, and a leap second counts as the start of the next minute.
    /// </summary>
    /// <remarks>
    /// The parts are parsed separately, because <see cref="DateTimeOffset"/> rejects a leap second and an offset above 14 hours.
    /// </remarks>
    public static bool TryParse(ReadOnlySpan<byte> text, out long unixMs)
    {
        unixMs = 0;
        CultureInfo culture = CultureInfo.InvariantCulture;
        ReadOnlySpan<char> time = Encoding.ASCII.GetString(text).ToUpperInvariant();
        if (!Syntax.IsMatch(time))
            return false;
        if (
            !DateTime.TryParseExact(time[..MinuteLength], "yyyy-MM-dd'T'HH:mm", culture, DateTimeStyles.None, out DateTime minute)
        )
            return false;
        int offsetStart = time.LastIndexOfAny("Z+-");
        decimal seconds = decimal.Parse(time[(MinuteLength + 1)..Math.Min(offsetStart, Length - 1)], culture);
        TimeSpan offset = time[offsetStart] == 'Z' ? TimeSpan.Zero : TimeSpan.Parse(time[offsetStart..].TrimStart('+'), culture);
        long minuteMs = (minute - DateTime.UnixEpoch - offset).Ticks / TimeSpan.TicksPerMillisecond;
        unixMs = Math.Clamp(minuteMs + (long)(seconds * 1000), 0, JobLimits.MaxTimeMs);
        return true;
    }

    /// <summary>Writes <see cref="Length"/> bytes in the form <c>2026-01-31T12:00:00.000Z</c>.</summary>
    public static void Format(long unixMs, Span<byte> destination)
    {
        DateTime time = DateTime.UnixEpoch.AddMilliseconds(Math.Clamp(unixMs, 0, JobLimits.MaxTimeMs));
        Span<byte> text = stackalloc byte[28];
        // The "O" format yields 2026-01-31T12:00:00.0000000Z, which is then cut to milliseconds.
        time.TryFormat(text, out _, "O", CultureInfo.InvariantCulture);
        text[..(Length - 1)].CopyTo(destination);
        destination[Length - 1] = (byte)'Z';
    }
}
