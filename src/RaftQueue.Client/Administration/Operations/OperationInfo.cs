using System.Collections.ObjectModel;

namespace RaftQueue.Client.Administration;

/// <summary>The progress of a purge, redrive or bulk operation.</summary>
public sealed record OperationInfo
{
    public OperationState State { get; init; }

    /// <summary>The number of jobs that have matched so far.</summary>
    public long Matched { get; init; }

    /// <summary>The number of jobs that have been changed so far.</summary>
    public long Changed { get; init; }

    /// <summary>The number of matching jobs that were left unchanged.</summary>
    public long Skipped { get; init; }

    /// <summary>The skipped jobs by reason, such as <c>uniqueConflict</c>. Empty below cluster version 5.</summary>
    public IReadOnlyDictionary<string, long> SkippedBy
    {
        get => field ?? ReadOnlyDictionary<string, long>.Empty;
        init;
    }
}
