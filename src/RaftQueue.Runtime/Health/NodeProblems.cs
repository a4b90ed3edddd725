namespace RaftQueue.Runtime;

public static class NodeProblems
{
    /// <summary>Returns the problem's name in the API and in metrics.</summary>
    public static string Name(this NodeProblem problem) => TextOf(problem).Name;

    /// <summary>Returns a clause that can follow "node 2 is not ready:".</summary>
    public static string Describe(this NodeProblem problem) => TextOf(problem).Clause;

    private static (string Name, string Clause) TextOf(NodeProblem problem) =>
        problem switch
        {
            NodeProblem.None => ("none", "it has no known problem"),
            NodeProblem.Behind => ("behind", "it has not caught up with the committed entries"),
            NodeProblem.NotCommitting => ("not_committing", "its entries are not being committed"),
            NodeProblem.NoLeader => ("no_leader", "it knows no leader"),
            NodeProblem.StateUnconfirmed => ("state_unconfirmed", "its state differs from another voter's"),
            NodeProblem.ApplyStalled => ("apply_stalled", "it is stalled in applying entries"),
            NodeProblem.DiskStalled => ("disk_stalled", "its log disk is stalled"),
            NodeProblem.Stopping => ("stopping", "it is stopping"),
            NodeProblem.Silent => ("silent", "it is connected but does not respond"),
            NodeProblem.Stray => ("stray", "it belongs to another cluster than its peers"),
            _ => throw new ArgumentOutOfRangeException(nameof(problem)),
        };
}
