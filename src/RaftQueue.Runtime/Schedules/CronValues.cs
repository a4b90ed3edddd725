namespace RaftQueue.Runtime;

/// <summary>The values that one field of a cron expression matches.</summary>
internal sealed class CronValues
{
    /// <summary>The matching numbers. Empty if <see cref="RelativeDay"/> is set.</summary>
    public SortedSet<int> Numbers { get; } = [];

    /// <summary>A day that depends on the month, such as <c>L</c> or <c>1#2</c>, in the syntax of Cronos.</summary>
    public string? RelativeDay { get; set; }

    /// <summary>Returns the field in the syntax of Cronos.</summary>
    public override string ToString() => RelativeDay ?? string.Join(',', Numbers);
}
