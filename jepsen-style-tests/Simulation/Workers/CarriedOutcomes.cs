using RaftQueue.Checkers;
using RaftQueue.Checkers.Model;

namespace RaftQueue.Simulation;

/// <summary>
/// The outcomes of one kind and shard that a lease request carries. They form one command, and so one call in the history.
/// </summary>
internal sealed record CarriedOutcomes(Operation Call, IReadOnlyList<ModelItem> Items);
