namespace RaftQueue.Jobs;

/// <summary>How the day of the month and the day of the week of a cron expression combine if both are restricted.</summary>
public enum DayMatch : byte
{
    /// <summary>A day must match one of the fields, as in Vixie cron.</summary>
    Either = 0,

    /// <summary>A day must match both fields, as in Hangfire.</summary>
    Both = 1,
}
