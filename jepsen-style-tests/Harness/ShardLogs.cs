using RaftQueue.Consensus;

namespace RaftQueue.Harness;

/// <summary>What the nodes store of one shard at the end of a run.</summary>
/// <param name="ByNode">The log up to the last committed entry, for each node.</param>
/// <param name="StateHash">The state hash of all nodes after that entry; null if it was not collected.</param>
internal sealed record ShardLogs(IReadOnlyDictionary<int, IReadOnlyList<LogEntry>> ByNode, ulong? StateHash = null);
