using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Simulation;

/// <summary>One direction of the link between two nodes. It outlives individual connections.</summary>
internal sealed class NetworkPath(NodeId from, NodeId to, SplitMix64 random)
{
    public NodeId From { get; } = from;

    public NodeId To { get; } = to;

    public SplitMix64 Random { get; } = random;

    /// <summary>
    /// The number of messages sent on this path without an artificial delay. If it grows while a message is held back, that
    /// message was overtaken.
    /// </summary>
    public long SentCount { get; set; }

    /// <summary>The number of faults that currently cut this path.</summary>
    public int Cuts { get; set; }

    public bool IsCut => Cuts > 0;

    /// <summary>Whether this path is exempt from the run's background message loss, duplication, reordering and delay.</summary>
    public bool IsCalm { get; set; }

    /// <summary>Whether checkpoint transfers on this path fail at their next read.</summary>
    public bool BreaksTransfers { get; set; }

    /// <summary>
    /// Whether checkpoint transfers on this path get a bit flipped before they are framed, so that only the page checksums can
    /// detect it.
    /// </summary>
    public bool CorruptsTransfers { get; set; }

    /// <summary>The kind of consensus message that this path drops, or null for none.</summary>
    public MessageKind? LosesKind { get; set; }

    /// <summary>The additional one-way delay of all traffic.</summary>
    public long DelayMs { get; set; }

    /// <summary>Traffic is held back until this time, then delivered.</summary>
    public long CloggedUntil { get; set; }
}
