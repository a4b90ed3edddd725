using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Model;

/// <summary>A purge, redrive or bulk change as the API specification describes it.</summary>
public sealed class ModelOperation
{
    public ulong Number { get; init; }

    /// <summary>The command that started the operation.</summary>
    public CommandType Type { get; init; }

    public BulkAction Action { get; init; }

    /// <summary>The queue that the operation applies to, or null for all queues.</summary>
    public ModelQueue? Queue { get; init; }

    public ModelFilter Filter { get; init; } = new();

    /// <summary>The target queue of a move.</summary>
    public string? To { get; init; }

    /// <summary>The caller that started the operation, or null if there was none.</summary>
    public PlainCaller? Caller { get; init; }

    /// <summary>Whether the operation is a move that was stopped.</summary>
    public bool IsStopped { get; set; }

    /// <summary>The highest job sequence number when the operation was accepted. Jobs created later are not affected.</summary>
    public ulong Through { get; init; }

    /// <summary>The index of the entry that accepted the operation.</summary>
    public long AcceptedAt { get; init; }

    /// <summary>
    /// The highest fencing token that the shard had issued when the operation was accepted. Any lease with a higher token was
    /// granted afterwards.
    /// </summary>
    public ulong FenceBefore { get; init; }

    /// <summary>The index of the entry that finished the operation; null while it runs.</summary>
    public long? DoneAt { get; set; }

    /// <summary>How many jobs the operation's queues held when it was accepted, matching or not.</summary>
    public int JobsInScope { get; set; }

    /// <summary>The largest number of operations that ran at the same time as this one, itself included.</summary>
    public int MaxConcurrent { get; set; }

    /// <summary>The number of ticks that were applied before the operation was done.</summary>
    public long Ticks { get; set; }

    /// <summary>The jobs that matched when the operation was accepted.</summary>
    public List<ModelJob> Selected { get; } = [];

    /// <summary>
    /// The jobs that this bulk operation has processed, each with the index of the log entry that processed it, in the order that
    /// the real job store reported.
    /// </summary>
    public List<(ulong Sequence, long Index)> Processed { get; } = [];

    public List<ModelJob> ChangedJobs { get; } = [];

    /// <summary>
    /// The last message of a move to another shard. The move is not reported as done until this message is confirmed.
    /// </summary>
    public ModelMessage? LastMessage { get; set; }

    public long Matched => Changed + Skipped;

    public long Changed => ChangedJobs.Count;

    public long Skipped { get; set; }

    /// <summary>The jobs that were skipped while the cluster version recorded reasons.</summary>
    public Dictionary<SkipReason, long> SkippedBy { get; } = [];

    /// <summary>The sequence numbers of the selected jobs that have not been processed yet.</summary>
    internal HashSet<ulong> Pending { get; } = [];

    internal bool IsPurge => Type is CommandType.Purge or CommandType.DeleteQueue;

    /// <summary>Returns why the operation leaves a job alone whatever its filter says, or null.</summary>
    internal SkipReason? ProtectionOf(ModelJob job) =>
        Action != BulkAction.Delete && job is { State: JobState.Dead or JobState.Cancelled, Reason: JobReason.External }
            ? SkipReason.External
        : Action != BulkAction.Retry ? null
        : job.DependsOnRejection ? SkipReason.DependencyRejected
        : job.IsOutdated ? SkipReason.Superseded
        : null;

    /// <summary>Returns whether the bulk operation would select the job if the job were in the given state.</summary>
    internal bool Matches(ModelJob job, JobState state) =>
        job.Sequence <= Through
        && (Queue ?? job.Queue) == job.Queue
        && (IsPurge ? state != JobState.Leased : AppliesTo(job, state))
        && Filter.MatchesSummary(job, state)
        && Filter.MatchesDetails(job);

    /// <summary>
    /// Returns whether the action applies to a job in a state: cancel to unfinished jobs and those that a dependency cancelled,
    /// retry to dead and cancelled jobs, delete to finished jobs, and move to jobs that are not leased, succeeded or cancelled.
    /// </summary>
    internal bool AppliesTo(ModelJob job, JobState state) =>
        Action switch
        {
            BulkAction.Cancel when state == JobState.Dead => Filter.HoldsGroup && job.HoldsGroup,
            BulkAction.Cancel when state == JobState.Cancelled => job.EndedByDependency,
            BulkAction.Cancel => state is JobState.Scheduled or JobState.Blocked or JobState.Ready or JobState.Leased,
            BulkAction.Retry => state is JobState.Dead or JobState.Cancelled,
            BulkAction.RetryNow => state == JobState.Scheduled && job.Retrying,
            BulkAction.Move or BulkAction.MoveBack => state
                is JobState.Scheduled
                    or JobState.Blocked
                    or JobState.Ready
                    or JobState.Dead,
            _ => state is JobState.Succeeded or JobState.Dead or JobState.Cancelled,
        };

    public override string ToString() =>
        ResultText.Operation(
            new OperationView(DoneAt is not null && LastMessage is not { IsDelivered: false }, Matched, Changed, Skipped)
            {
                SkippedBy = [.. SkippedBy.OrderBy(one => one.Key).Select(one => (one.Key, one.Value))],
            }
        );
}
