using System.Globalization;

namespace RaftQueue.Simulation;

/// <summary>One line of a timeline.</summary>
/// <param name="Microseconds">The virtual time.</param>
/// <param name="Order">Orders lines with the same time.</param>
/// <param name="Node">The node id, or 0 for the whole cluster and its clients.</param>
/// <param name="Text">What happened.</param>
internal readonly record struct TimelineEntry(long Microseconds, long Order, int Node, string Text)
{
    public override string ToString() =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Microseconds / 1000.0, 11:F3} ms  {(Node == 0 ? "" : $"node {Node}  ")}{Text}"
        );
}
