namespace RaftQueue.Jobs;

/// <summary>A change to a named limit that affects the leader's waiting lease requests.</summary>
/// <param name="Limit">The limit's number.</param>
/// <param name="Party">Identifies the queue or the borrowing shard, if the event concerns one.</param>
/// <param name="Queue">For an offer, the queue's name. The array must not be modified.</param>
public readonly record struct PermitEvent(PermitEventKind Kind, long Limit, long Party = 0, byte[]? Queue = null);
