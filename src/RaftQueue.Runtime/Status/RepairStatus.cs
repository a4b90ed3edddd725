using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The progress of repairing corrupt checkpoint pages from peers.</summary>
/// <param name="Phase">
/// <c>fetching</c>, or <c>waiting</c> (for the first attempt, or because no peer currently has the pages).
/// </param>
/// <param name="From">The peer being fetched from; none while waiting.</param>
/// <param name="PagesDone">The number of pages repaired since the first corrupt one was found.</param>
/// <param name="PagesNeeded">The number of corrupt pages found, including the repaired ones.</param>
/// <param name="Bytes">The page bytes fetched for this repair.</param>
public sealed record RepairStatus(string Phase, NodeId From, long PagesDone, long PagesNeeded, long Bytes);
