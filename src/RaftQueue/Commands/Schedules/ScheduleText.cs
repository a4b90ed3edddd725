using System.Globalization;
using RaftQueue.Client;
using RaftQueue.Client.Models;
using RaftQueue.Output;

namespace RaftQueue.Commands;

/// <summary>Describes schedules and their times for people.</summary>
internal static class ScheduleText
{
    public static void WriteTable(IEnumerable<ScheduleInfo> schedules)
    {
        var table = new TextTable("NAME", "WHEN", "QUEUE", "NEXT (LOCAL)", "NEXT (UTC)", "START (UTC)", "END (UTC)", "ETAG", "");
        foreach (ScheduleInfo schedule in schedules)
        {
            string? error = schedule switch
            {
                { Paused: true } or { LastError: null } => null,
                { LastError: { Code: "unique_conflict" } duplicate } => $"skipped a duplicate at {Utc(duplicate.At)}",
                { LastError: { } other } => $"{other.Code} at {Utc(other.At)}",
            };
            (string local, string utc) =
                !IsManual(schedule) && schedule.NextRuns is [var next, ..] ? (Local(next), Utc(next)) : ("", "");
            table.Add(
                schedule.Name,
                When(schedule),
                schedule.Queue,
                local,
                utc,
                Day(schedule.StartAt),
                Day(schedule.EndAt),
                schedule.ETag ?? "",
                string.Join(", ", new[] { StateOf(schedule), error }.OfType<string>())
            );
        }

        table.Write();
    }

    public static void Write(ScheduleInfo schedule)
    {
        Console.Out.WriteLine($"name:     {schedule.Name}{(StateOf(schedule) is { } state ? $" ({state})" : "")}");
        Console.Out.WriteLine($"when:     {When(schedule)}");
        if (schedule.StartAt is { } start)
            Console.Out.WriteLine($"start:    {LocalAndUtc(start)}");
        if (schedule.EndAt is { } end)
            Console.Out.WriteLine($"end:      {LocalAndUtc(end)}");
        Console.Out.WriteLine($"queue:    {schedule.Queue}");
        Colored.WriteLine(Console.Out, "job:      ", schedule.Job?.Text ?? "", color: null);
        if (schedule.PayloadHidden)
            Console.Out.WriteLine($"payload:  {Words.Hidden}");
        Console.Out.WriteLine($"missed:   {schedule.Missed.ToString().ToLowerInvariant()}");
        Console.Out.WriteLine($"overlap:  {schedule.Overlap.ToString().ToLowerInvariant()}");
        if (schedule.ETag is not null)
            Console.Out.WriteLine($"etag:     {schedule.ETag}");
        if (schedule.LastJob is not null)
            Console.Out.WriteLine($"last job: {schedule.LastJob}");
        if (schedule.LastError is { } error)
        {
            string label = error.Code == "cannot_advance" ? "error:   " : "rejected:";
            Console.Out.WriteLine($"{label} {LocalAndUtc(error.At)}, {error.Code}: {error.Detail}");
        }

        foreach (DateTimeOffset next in IsManual(schedule) ? [] : schedule.NextRuns)
            Console.Out.WriteLine($"next:     {LocalAndUtc(next)}");
    }

    /// <summary>Writes one line with the schedule's name and its next run time, or why it has none.</summary>
    public static void WriteSummary(ScheduleInfo schedule) =>
        Console.Out.WriteLine(
            StateOf(schedule) is { } state ? $"{schedule.Name} {state}"
            : schedule.NextRuns is [var next, ..] ? $"{schedule.Name} runs next at {LocalAndUtc(next)}"
            : $"{schedule.Name} cannot advance. {schedule.LastError?.Detail}"
        );

    public static string LocalAndUtc(DateTimeOffset time) => $"{Local(time)} ({Utc(time)})";

    private static string? StateOf(ScheduleInfo schedule) =>
        (schedule.Ended, schedule.Paused) switch
        {
            (true, true) => "ended, paused",
            (true, false) => "ended",
            (false, true) => "paused",
            _ => null,
        };

    /// <summary>The Hangfire package stores <c>Cron.Never()</c> as the longest interval.</summary>
    private static bool IsManual(ScheduleInfo schedule) =>
        schedule.Every == TimeSpan.FromDays(36_500) && schedule.Name.StartsWith("hangfire:", StringComparison.Ordinal);

    private static string When(ScheduleInfo schedule) =>
        schedule switch
        {
            _ when IsManual(schedule) => "only when triggered",
            { Every: { } every } => $"every {Durations.Text(every)}",
            { EveryMonths: 1 } => "every month",
            { EveryMonths: { } months } => $"every {months} months",
            _ => schedule.Cron?.ReplaceLineEndings(" ").Trim(),
        }
        + (schedule.TimeZone is null or "UTC" ? "" : $" {schedule.TimeZone}")
        + (schedule.DayMatch == DayMatch.Both ? " (both day fields)" : "");

    private static string Day(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture) ?? "";

    private static string Local(DateTimeOffset time) =>
        time.ToLocalTime().ToString("ddd yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    private static string Utc(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
}
