namespace RaftQueue.Client.Administration;

/// <summary>A misconfiguration that an operator should correct.</summary>
public sealed record ClusterWarning
{
    /// <summary>The kind of warning, such as <c>address_changed</c>, <c>dial_failed</c> or <c>setting_differs</c>.</summary>
    public required string Code { get; init; }

    /// <summary>The member that the warning concerns, or null if it concerns several.</summary>
    public int? Node { get; init; }

    public required string Message { get; init; }

    public required string Advice { get; init; }
}
