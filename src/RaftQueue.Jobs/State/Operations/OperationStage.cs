namespace RaftQueue.Jobs.State;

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

    /// <summary>Jobs that are waiting for a slot in their group.</summary>
    Blocked = 4,

    /// <summary>Ready jobs that have named limits.</summary>
    Limited = 5,

    /// <summary>The remaining ready jobs of priority 0. The stages for higher priorities follow.</summary>
    Ready = 6,
    Dead = Ready + QueueState.Priorities,
    Finished,
    Leased,
}

internal static class OperationStages
{
    /// <summary>Returns whether the stage's jobs are stored in a tree rather than a list.</summary>
    public static bool IsInTree(this OperationStage stage) => stage is >= OperationStage.Scheduled and <= OperationStage.Limited;
}
