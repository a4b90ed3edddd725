using RaftQueue.Checkers;
using RaftQueue.Jobs;

namespace RaftQueue.Simulation;

/// <summary>A call with its encoded body, so that it can be retried with the same idempotency key.</summary>
internal sealed record Prepared(Operation Call, CommandType Type, byte[] Body);
