using System.Globalization;

namespace RaftQueue.Runtime;

/// <summary>Describes and parses one field of a cron expression.</summary>
/// <param name="Name">The field's name in error messages.</param>
/// <param name="Min">The smallest value.</param>
/// <param name="Max">The largest value.</param>
/// <param name="Names">The lowercase names of the values, starting at <paramref name="Min"/>. Empty for numeric fields.</param>
internal sealed record CronField(string Name, int Min, int Max, params string[] Names)
{
    public static readonly CronField Second = new("second", 0, 59);
    public static readonly CronField Minute = new("minute", 0, 59);
    public static readonly CronField Hour = new("hour", 0, 23);
    public static readonly CronField DayOfMonth = new("day of the month", 1, 31);
    public static readonly CronField Month = new(
        "month",
        1,
        12,
        "jan",
        "feb",
        "mar",
        "apr",
        "may",
        "jun",
        "jul",
        "aug",
        "sep",
        "oct",
        "nov",
        "dec"
    );

    /// <summary>Both 0 and 7 mean Sunday.</summary>
    public static readonly CronField DayOfWeek = new("day of the week", 0, 7, "sun", "mon", "tue", "wed", "thu", "fri", "sat");

    private string AllowedValues => Names.Length == 0 ? $"{Min} to {Max}" : $"{Min} to {Max}, or {Names[0]} to {Names[^1]}";

    /// <summary>
    /// Parses a list of values, ranges (<c>1-5</c>) and steps (<c>*/15</c>, <c>8-18/2</c>). On failure, returns false and an
    /// error message.
    /// </summary>
    public bool TryRead(string text, out SortedSet<int> values, out string error)
    {
        values = [];
        foreach (string part in text.Split(','))
        {
            error = Add(part, values);
            if (error.Length > 0)
                return false;
        }

        error = "";
        return true;
    }

    /// <summary>Adds the values of one list item. Returns an error message, or an empty string on success.</summary>
    private string Add(string part, SortedSet<int> values)
    {
        string[] steps = part.Split('/');
        string[] ends = steps[0] == "*" ? [] : steps[0].Split('-');
        if (steps.Length > 2 || ends.Length > 2)
            return $"\"{part}\" is not a valid {Name}: use {AllowedValues}, a range such as {Min}-{Max}, or a step such as */2.";
        int step = 1;
        if (steps.Length == 2 && !(int.TryParse(steps[1], NumberStyles.None, CultureInfo.InvariantCulture, out step) && step > 0))
            return $"\"{steps[1]}\" in \"{part}\" is not a valid step: use a positive integer.";
        if (steps.Length == 2 && ends.Length == 1)
            return $"\"{part}\" is not a valid {Name}: a step needs a range, such as {ends[0]}-{Max}/{steps[1]}.";
        int first = Min;
        int last = Max;
        if (ends.Length > 0 && !TryParseValue(ends[0], out first))
            return $"{ends[0]} is not a valid {Name}: use {AllowedValues}.";
        if (ends.Length > 0 && !TryParseValue(ends[^1], out last))
            return $"{ends[^1]} is not a valid {Name}: use {AllowedValues}.";
        if (first > last)
            return $"\"{part}\" is not a valid {Name}: the range ends before it begins.";
        for (long value = first; value <= last; value += step)
            values.Add((int)value);
        return "";
    }

    private bool TryParseValue(string text, out int value)
    {
        int name = Array.IndexOf(Names, text.ToLowerInvariant());
        value = Min + name;
        if (name >= 0)
            return true;
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value) && value >= Min && value <= Max;
    }
}
