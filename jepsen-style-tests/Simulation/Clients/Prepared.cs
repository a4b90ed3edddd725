using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>A call with its encoded body, so that it can be retried with the same idempotency key.</summary>
internal sealed record Prepared(Operation Call, CommandType Type, byte[] Body)
{
    /// <summary>For a lease request that carries outcomes, the request, which takes the place of the body.</summary>
    public FinishingLease? Finishing { get; init; }
}
