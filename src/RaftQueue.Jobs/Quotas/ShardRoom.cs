namespace RaftQueue.Jobs;

/// <summary>How much room a shard has for follow-up jobs.</summary>
/// <param name="FreeQueues">The number of queues that the shard can still create.</param>
/// <param name="IsNearlyFull">Whether the state exceeds 90% of its high-water mark.</param>
public readonly record struct ShardRoom(long FreeQueues, bool IsNearlyFull)
{
    private const int NearlyFullPercent = 90;

    internal static ShardRoom Of(ReplicatedSettings settings, long queues, long pages) =>
        new(
            Math.Max(0, settings.MaxQueues - queues),
            settings.StateHighWaterPages > 0 && pages * 100 > (Int128)settings.StateHighWaterPages * NearlyFullPercent
        );
}
