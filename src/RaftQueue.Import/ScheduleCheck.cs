using RaftQueue.Client;
using RaftQueue.Import.Sources;

namespace RaftQueue.Import;

/// <summary>
/// Compares the next run of a cron schedule with the one that the source has stored. The same pattern has different meanings in
/// the source's implementations and in the time zones of its workers, and Redis records neither.
/// </summary>
/// <param name="occurrences">See <see cref="ImportOptions.Occurrences"/>.</param>
internal sealed class ScheduleCheck(Func<NewSchedule, DateTimeOffset, IEnumerable<DateTimeOffset>> occurrences)
{
    private const int ComparedRuns = 100;

    /// <summary>Returns the entry, which is marked as skipped if it is a schedule whose next run differs.</summary>
    public SourceJob Apply(SourceJob found)
    {
        if (found.Schedule is not { Cron: not null } schedule)
            return found;
        (DateTimeOffset after, DateTimeOffset expected) = found.NextOccurrence;
        // A frequent schedule can store its next run just after that run has become due.
        if (after >= expected)
            after = expected.AddMilliseconds(-1);
        DateTimeOffset[] runs = [.. occurrences(schedule, after).Take(ComparedRuns)];
        if (runs.Length == 0)
            return found.Skip("is a schedule whose pattern or time zone is not understood");
        if (runs[0] != expected)
            return found.Skip(
                $"is a schedule whose next run is at {SourceValues.TextOf(expected)}, "
                    + $"but would be at {SourceValues.TextOf(runs[0])} in the cluster; "
                    + "create it manually, with the time zone of your workers"
            );
        bool isAmbiguous = OtherMeaningsOf(schedule)
            .Select(other => occurrences(other, after).Take(ComparedRuns).ToList())
            .Any(others => others is [var first, ..] && first == expected && !others.SequenceEqual(runs));
        if (isAmbiguous)
            found.Dropped.Add("the pattern's meaning in the port for Python or .NET, if you use one; compare the later runs");
        return found;
    }

    /// <summary>BullMQ's port for .NET requires both day fields to match, and the one for Python has the seconds last.</summary>
    private static IEnumerable<NewSchedule> OtherMeaningsOf(NewSchedule schedule)
    {
        yield return schedule with
        {
            DayMatch = DayMatch.Both,
        };
        if (schedule.Cron!.Split(' ', StringSplitOptions.RemoveEmptyEntries) is { Length: 6 } fields)
            yield return schedule with
            {
                Cron = string.Join(' ', [fields[^1], .. fields[..^1]]),
            };
    }
}
