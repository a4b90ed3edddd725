using RaftQueue.Jobs;

namespace RaftQueue.JobService;

/// <summary>Divides the jobs of a count into those that the queues' counters cover and those that need a scan.</summary>
/// <param name="Search">The filter.</param>
/// <param name="Action">If not null, only the jobs that this action would select are counted.</param>
internal sealed record CountCriteria(SearchCriteria Search, BulkAction? Action)
{
    public bool UsesCounters => Search.Tree is null && Decode().TestsOnlyQueueAndState;

    /// <summary>No counter tells which cancelled jobs a dependency has cancelled, and a cancel selects only those.</summary>
    public bool HasCounter(JobState state) => UsesCounters && (state != JobState.Cancelled || Action != BulkAction.Cancel);

    public JobFilter Decode() =>
        Action is { } action ? action.Selection(Search.Decode(), isTree: Search.Tree is not null) : Search.Decode();

    /// <summary>Returns the filter for the jobs that no counter covers.</summary>
    public JobFilter DecodeScanned(long countedAtMs)
    {
        JobFilter filter = Decode().AsOf(countedAtMs);
        return UsesCounters ? filter with { States = 1 << (int)JobState.Cancelled } : filter;
    }
}
