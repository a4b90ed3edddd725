namespace RaftQueue.Jobs.Tests.Golden;

/// <summary>Directed steps for situations that the random workloads do not reach.</summary>
internal sealed partial class ClusterWorkload
{
    private void RunRareCases()
    {
        cluster.Settle();
    }
}
