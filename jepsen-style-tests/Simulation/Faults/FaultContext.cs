using RaftQueue.Checkers;

namespace RaftQueue.Simulation;

/// <summary>The environment in which faults are injected.</summary>
/// <param name="Later">
/// Schedules an action after a number of milliseconds. The action is dropped if all faults heal first.
/// </param>
/// <param name="Replace">Gives a node an empty disk.</param>
internal sealed record FaultContext(
    SimulatedCluster Cluster,
    History History,
    CorruptionBudget Budget,
    Action<long, Action> Later,
    Action<SimulatedNode> Replace
)
{
    public long Now => Cluster.Clock.MonotonicMicroseconds;

    public void Report(string description) => History.Fault(description);
}
