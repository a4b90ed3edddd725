namespace RaftQueue.Simulation;

/// <summary>
/// One step of one client. All its random choices come from its own seed, so omitting steps from a workload changes the remaining
/// steps only through the state that they encounter.
/// </summary>
/// <param name="Number">A number that is unique in the workload and is used in the step's payloads, keys and worker name.</param>
/// <param name="Client">The client that runs the step, counted from 0.</param>
/// <param name="ThinkMs">How long the client waits before the step.</param>
/// <param name="Seed">The seed for the step's random choices.</param>
internal sealed record ClientStep(int Number, int Client, long ThinkMs, StepKind Kind, ulong Seed);
