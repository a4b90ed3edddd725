using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The outcome of a lease request from any node. With <see cref="ResultCode.Empty"/>, the request lost a race and is still
/// waiting. Any other code (granted, duplicate or rejected) is final, and the leader removes the waiter.
/// </summary>
public readonly record struct GrantOutcome(Incarnation Origin, ulong RequestNumber, int Granted, ResultCode Code);
