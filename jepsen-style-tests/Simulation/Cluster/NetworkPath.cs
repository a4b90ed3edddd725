using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>One direction of the link between two nodes. It outlives individual connections.</summary>
internal sealed class NetworkPath(NodeId from, NodeId to, SplitMix64 random)
{
    public NodeId From { get; } = from;

    public NodeId To { get; } = to;

    public SplitMix64 Random { get; } = random;

    /// <summary>The number of messages sent without delay. These overtake messages that were held back.</summary>
    public long SentCount { get; set; }

    /// <summary>The number of faults that currently cut this path.</summary>
    public int Cuts { get; set; }

    public bool IsCut => Cuts > 0;

    /// <summary>Whether the background network conditions no longer affect this path.</summary>
    public bool IsCalm { get; set; }

    /// <summary>Whether transfers on this path abort at their next chunk.</summary>
    public bool BreaksTransfers { get; set; }

    /// <summary>
    /// Whether the sender of a transfer reads corrupt data, so that frame checksums are valid but page checksums are not.
    /// </summary>
    public bool CorruptsTransfers { get; set; }

    /// <summary>Consensus messages of this kind are lost.</summary>
    public MessageKind? LosesKind { get; set; }

    /// <summary>Traffic is held back until this time, then delivered.</summary>
    public long CloggedUntil { get; set; }
}
