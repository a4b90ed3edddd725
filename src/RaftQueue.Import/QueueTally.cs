namespace RaftQueue.Import;

/// <summary>The import results for one queue.</summary>
public sealed class QueueTally
{
    private readonly long[] _moved = new long[Enum.GetValues<JobKind>().Length];

    /// <summary>The number of imported jobs of this kind. In a dry run, the number that would be imported.</summary>
    public long this[JobKind kind]
    {
        get => _moved[(int)kind];
        internal set => _moved[(int)kind] = value;
    }

    /// <summary>The number of jobs that an earlier import had already added. They are not included in the other counts.</summary>
    public long AlreadyImported { get; internal set; }

    public long Schedules { get; internal set; }

    /// <summary>The jobs that were not imported and remain only in Redis, by reason.</summary>
    public IDictionary<string, AffectedJobs> Skipped { get; } =
        new SortedDictionary<string, AffectedJobs>(StringComparer.Ordinal);

    /// <summary>The jobs that were imported without one of their properties, by property.</summary>
    public IDictionary<string, AffectedJobs> Dropped { get; } =
        new SortedDictionary<string, AffectedJobs>(StringComparer.Ordinal);

    /// <summary>The queue's name in the cluster, if it differs from the name in the source.</summary>
    public string? RenamedTo { get; internal set; }

    /// <summary>Whether the queue is paused in the source, and therefore also in the cluster.</summary>
    public bool IsPaused { get; internal set; }

    /// <summary>
    /// Whether the source queue uses priorities. In the source, jobs without a priority run first, so they are imported with the
    /// highest priority, 9.
    /// </summary>
    public bool HasPriorities { get; internal set; }
}
