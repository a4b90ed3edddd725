using RaftQueue.Primitives;

namespace RaftQueue.Checkers;

/// <summary>
/// The voters that form a quorum: a majority of the voters and, during joint consensus, also a majority of the outgoing voters.
/// </summary>
/// <param name="Voters">
/// The voting nodes, each with its incarnation (the random id of its data directory). A vote counts only if it comes from that
/// incarnation.
/// </param>
/// <param name="Outgoing">The outgoing voters; empty if the membership is not joint.</param>
public sealed record JointQuorum(
    IReadOnlyList<(NodeId Id, Incarnation Life)> Voters,
    IReadOnlyList<(NodeId Id, Incarnation Life)> Outgoing
)
{
    /// <summary>Returns whether a majority of each set of voters satisfies the predicate.</summary>
    public bool HasQuorum(Func<NodeId, Incarnation, bool> agrees) =>
        IsMajority(Voters, agrees) && (Outgoing.Count == 0 || IsMajority(Outgoing, agrees));

    public override string ToString() => Outgoing.Count == 0 ? $"({Text(Voters)})" : $"({Text(Voters)}; {Text(Outgoing)})";

    private static string Text(IEnumerable<(NodeId Id, Incarnation Life)> half) =>
        string.Join(' ', half.Select(member => $"{member.Id}:{member.Life}"));

    private static bool IsMajority(IReadOnlyList<(NodeId Id, Incarnation Life)> half, Func<NodeId, Incarnation, bool> agrees)
    {
        int count = 0;
        foreach ((NodeId id, Incarnation life) in half)
        {
            if (agrees(id, life))
                count++;
        }

        return count > half.Count / 2;
    }
}
