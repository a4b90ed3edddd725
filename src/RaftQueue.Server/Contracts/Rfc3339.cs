using System.Globalization;
using RaftQueue.Jobs;

namespace RaftQueue.Server.Contracts;

/// <summary>
/// Converts between RFC 3339 times and Unix milliseconds. Input may have any offset; output is UTC with milliseconds.
/// </summary>
public static class Rfc3339
{
    /// <summary>The number of characters that <see cref="Format"/> writes.</summary>
    public const int Length = 24;

    /// <summary>
    /// Parses <c>2026-01-31T12:00:00[.fraction](Z|±hh:mm)</c>. Fractions are truncated to milliseconds. Times before 1970 yield
    /// 0, and a leap second counts as the start of the next minute.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out long unixMs)
    {
        unixMs = 0;
        if (text.Length < 20 || !HasSeparators(text))
            return false;
        if (
            !TryDigits(text[..4], out int year)
            || !TryDigits(text[5..7], out int month)
            || !TryDigits(text[8..10], out int day)
            || !TryDigits(text[11..13], out int hour)
            || !TryDigits(text[14..16], out int minute)
            || !TryDigits(text[17..19], out int second)
        )
            return false;
        if (year < 1 || month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(year, month))
            return false;
        if (hour > 23 || minute > 59 || second > 60)
            return false;
        ReadOnlySpan<byte> rest = text[19..];
        if (!TryFraction(ref rest, out int ms) || !TryOffset(rest, out int offsetMinutes))
            return false;
        long days = new DateOnly(year, month, day).DayNumber - new DateOnly(1970, 1, 1).DayNumber;
        long minutes = ((days * 24) + hour) * 60 + minute - offsetMinutes;
        unixMs = Math.Clamp((((minutes * 60) + second) * 1000) + ms, 0, JobLimits.MaxTimeMs);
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

    private static bool HasSeparators(ReadOnlySpan<byte> text) =>
        text[4] == '-' && text[7] == '-' && text[10] is (byte)'T' or (byte)'t' && text[13] == ':' && text[16] == ':';

    private static bool TryFraction(ref ReadOnlySpan<byte> rest, out int ms)
    {
        ms = 0;
        if (rest.IsEmpty || rest[0] != '.')
            return true;
        int digits = 1;
        while (digits < rest.Length && rest[digits] is >= (byte)'0' and <= (byte)'9')
        {
            if (digits <= 3)
                ms = (ms * 10) + rest[digits] - '0';
            digits++;
        }

        if (digits == 1)
            return false;
        for (int i = digits; i <= 3; i++)
            ms *= 10;
        rest = rest[digits..];
        return true;
    }

    private static bool TryOffset(ReadOnlySpan<byte> rest, out int minutes)
    {
        minutes = 0;
        if (rest.Length == 1)
            return rest[0] is (byte)'Z' or (byte)'z';
        if (rest.Length != 6 || rest[0] is not ((byte)'+' or (byte)'-') || rest[3] != ':')
            return false;
        if (!TryDigits(rest[1..3], out int hours) || !TryDigits(rest[4..6], out int rest60))
            return false;
        if (hours > 23 || rest60 > 59)
            return false;
        minutes = (hours * 60) + rest60;
        if (rest[0] == '-')
            minutes = -minutes;
        return true;
    }

    private static bool TryDigits(ReadOnlySpan<byte> text, out int value)
    {
        value = 0;
        foreach (byte digit in text)
        {
            if (digit is < (byte)'0' or > (byte)'9')
                return false;
            value = (value * 10) + digit - '0';
        }

        return true;
    }
}
