using RaftQueue.Primitives;

namespace RaftQueue.Consensus.Tests.Support;

/// <summary>The environment of simulated nodes: either a randomized cluster or one that a test drives manually.</summary>
internal interface ISimWorld
{
    IRandomSource Random { get; }

    long NowMs { get; }

    SafetyChecks Checks { get; }

    /// <summary>Gets the callback that receives trace lines, or null if tracing is off.</summary>
    Action<string>? Trace { get; }

    SimNode Node(NodeId id);

    void Send(SimNode from, Message message);

    void Fetch(SimNode node, CheckpointNeeded needed);
}
