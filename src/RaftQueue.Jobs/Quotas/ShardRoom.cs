namespace RaftQueue.Jobs;

/// <summary>How much room a shard has for follow-up jobs.</summary>
/// <param name="FreeQueues">The number of queues that the shard can still create.</param>
/// <param name="IsNearlyFull">See <see cref="StateSize.IsNearlyFull"/>.</param>
/// <param name="IsOverfull">See <see cref="StateSize.IsOverfull"/>.</param>
public readonly record struct ShardRoom(long FreeQueues, bool IsNearlyFull, bool IsOverfull = false);
