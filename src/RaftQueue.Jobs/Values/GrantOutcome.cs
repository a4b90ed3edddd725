using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The outcome of a lease request from any node, which the leader uses to track waiting requests. <see cref="ResultCode.Empty"/>
/// means that other requests took the jobs first, so the request keeps waiting. Any other code (granted, duplicate or rejected)
/// ends the wait.
/// </summary>
public readonly record struct GrantOutcome(Incarnation Origin, ulong RequestNumber, int Granted, ResultCode Code);
