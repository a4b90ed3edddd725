using RaftQueue.Runtime;

namespace RaftQueue.Simulation;

/// <summary>An action that a test runs on a node's replica loop.</summary>
internal interface IReplicaInput
{
    void Run(ReplicaLoop loop, long nowMicroseconds);
}

internal static class ReplicaInputs
{
    public static void Post(this ReplicaLoop loop, IReplicaInput input) => loop.Post(now => input.Run(loop, now));
}
