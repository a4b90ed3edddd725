namespace RaftQueue.Client;

/// <summary>How the day of the month and the day of the week of a cron expression combine if both are restricted.</summary>
public enum DayMatch
{
    /// <summary>A value from a newer server. A request that contains it is rejected with <c>invalid_request</c>.</summary>
    Unknown = -1,

    /// <summary>A day must match one of the fields, as in Vixie cron.</summary>
    Either,

    /// <summary>A day must match both fields, as in Hangfire: <c>0 0 1-7 * 1</c> is the first Monday of the month.</summary>
    Both,
}
