using RaftQueue.Primitives;
using RaftQueue.Transport;

namespace RaftQueue.Runtime;

/// <summary>
/// A node's external dependencies, which are real in production and simulated in tests. With <see cref="InlineCompletions"/>,
/// continuations run on the loop that completes the request, so that a simulation stays on one thread. With
/// <see cref="WarmsUpJit"/>, the apply code is JIT-compiled before the first entry. With <see cref="TrustsWallClock"/>, the
/// cluster time is exactly the wall clock, which is safe only for a single node on a clock that a test controls. A node
/// runs one apply loop per shard, but no more than it has <see cref="Cores"/>.
/// </summary>
public sealed record NodeEnvironment(
    IDisk Disk,
    IClock Clock,
    ILoopHost Loops,
    IRandomSource Random,
    INodeLog Log,
    Func<ITransferSource, NodePeers> Network,
    bool InlineCompletions = false,
    bool WarmsUpJit = false,
    bool TrustsWallClock = false,
    int Cores = 1
);
