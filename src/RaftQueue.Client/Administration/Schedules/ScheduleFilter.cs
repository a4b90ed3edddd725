namespace RaftQueue.Client.Administration;

/// <summary>Selects schedules. A schedule must match every property that is not null.</summary>
public sealed record ScheduleFilter
{
    /// <summary>The beginning of the name, such as <c>billing:</c>. It must not be empty.</summary>
    public string? Prefix { get; init; }

    /// <summary>The queue that receives the jobs.</summary>
    public string? Queue { get; init; }

    internal string ToQuery() =>
        (Prefix is null ? "" : "&prefix=" + Uri.EscapeDataString(Prefix))
        + (Queue is null ? "" : "&queue=" + Uri.EscapeDataString(Queue));
}
