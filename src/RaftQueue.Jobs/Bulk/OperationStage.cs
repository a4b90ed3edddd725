namespace RaftQueue.Jobs;

/// <summary>
/// The trees and lists of a queue, in the order in which an operation scans them. The numbers are stored in pages.
/// </summary>
internal enum OperationStage : byte
{
    /// <summary>Jobs that are blocked on their dependencies.</summary>
    Dependent = 0,
    Scheduled = 1,
    Retries = 2,

    /// <summary>Ready jobs that were released by a worker.</summary>
    Returned = 3,

    /// <summary>Jobs that are waiting because their group is at its concurrency limit.</summary>
    Blocked = 4,

    /// <summary>Ready jobs that are subject to named limits (shared rate or concurrency limits).</summary>
    Limited = 5,

    /// <summary>
    /// The operation scans the ready jobs of priority 0 that earlier stages did not cover. The values that follow are the same
    /// stage for each higher priority.
    /// </summary>
    Ready = 6,
    Dead = Ready + QueueState.Priorities,
    Finished,
    Leased,

    /// <summary>Ready jobs that take turns by group. The head of each subqueue is also in an earlier stage.</summary>
    Subqueues,
    KeptEvents,
}

internal static class OperationStages
{
    public const OperationStage Last = OperationStage.KeptEvents;

    /// <summary>
    /// Returns whether the jobs that a bulk operation scans in this stage are stored in a tree rather than a list.
    /// </summary>
    public static bool IsInTree(this OperationStage stage) =>
        stage is (>= OperationStage.Scheduled and <= OperationStage.Limited) or OperationStage.Subqueues;
}
