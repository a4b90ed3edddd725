namespace RaftQueue.Jobs.Views;

/// <summary>
/// The job counts of all queues of a shard for one 5-second interval. <see cref="Failed"/> counts failed attempts.
/// </summary>
public struct JobCounts
{
    public const int StepMs = 5_000;

    public int Enqueued;
    public int Succeeded;
    public int Failed;
}
