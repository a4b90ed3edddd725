namespace RaftQueue.Jobs.State;

/// <summary>
/// The trees and lists of a queue, in the order in which an operation scans them. The numbers are stored in pages.
/// </summary>
internal enum OperationStage : byte
{
    /// <summary>Jobs that wait for others.</summary>
    Dependent = 0,
    Scheduled = 1,
    Retries = 2,

    /// <summary>Ready jobs that were handed back.</summary>
    Returned = 3,

    /// <summary>Jobs that wait for a place in their group.</summary>
    Blocked = 4,

    /// <summary>Ready jobs that have named limits.</summary>
    Limited = 5,

    /// <summary>The other ready jobs of priority 0; those of the higher priorities follow.</summary>
    Ready = 6,
    Dead = Ready + QueueState.Priorities,
    Finished,
    Leased,
}

internal static class OperationStages
{
    /// <summary>Its jobs stand in a tree of their queue, else in a list.</summary>
    public static bool IsInTree(this OperationStage stage) => stage is >= OperationStage.Scheduled and <= OperationStage.Limited;
}
