using RaftQueue.Primitives;

namespace RaftQueue.Jobs;

/// <summary>
/// The result of applying a lease request, whichever node submitted it. The leader uses it to track the requests that wait for
/// jobs. <see cref="ResultCode.Empty"/> means that other requests took the jobs first, so the request keeps waiting. Any other
/// code (granted, duplicate or rejected) ends the wait.
/// </summary>
/// <param name="AwaitedLimit">The limit whose permits the request is fetching from another shard, or 0.</param>
public readonly record struct GrantOutcome(
    Incarnation Origin,
    ulong RequestNumber,
    int Granted,
    ResultCode Code,
    long AwaitedLimit = 0
);
