using RaftQueue.Primitives;

namespace RaftQueue.Consensus;

/// <summary>The result of counting the votes received so far. <c>Open</c> means that the election is still undecided.</summary>
internal enum VoteTally
{
    Open,
    Won,
    Lost,
}

/// <summary>
/// Quorum calculations, which always cover all voters and not only those that replied. A joint membership requires a majority of
/// both the old and the new voters (Raft thesis 4.3). An old voter that lost its data and rejoined with a new identity
/// (incarnation) never counts toward a majority.
/// </summary>
internal static class Quorum
{
    /// <summary>Returns the highest value that a quorum has reached. Values must not be negative.</summary>
    public static long Reached(MembershipRecord membership, Func<NodeId, long> valueOf)
    {
        long reached = OfHalf(membership, membership.Voters, valueOf);
        return membership.IsJoint ? Math.Min(reached, OfHalf(membership, membership.Outgoing, valueOf)) : reached;
    }

    /// <summary>
    /// Counts votes: 1 is granted, -1 is rejected and 0 is outstanding. The election is lost if the outstanding votes cannot win
    /// it.
    /// </summary>
    public static VoteTally Tally(MembershipRecord membership, Func<NodeId, long> voteOf) =>
        Reached(membership, voter => 2 + voteOf(voter)) switch
        {
            3 => VoteTally.Won,
            2 => VoteTally.Open,
            _ => VoteTally.Lost,
        };

    private static long OfHalf(MembershipRecord membership, IReadOnlyList<MemberInfo> voters, Func<NodeId, long> valueOf)
    {
        Span<long> values = stackalloc long[MembershipRecord.MaxMembers];
        values = values[..voters.Count];
        for (int i = 0; i < voters.Count; i++)
        {
            values[i] = membership.Contains(voters[i].Id, voters[i].Incarnation) ? valueOf(voters[i].Id) : 0;
        }

        values.Sort();
        return values[voters.Count - Majority(voters.Count)];
    }

    private static int Majority(int count) => (count / 2) + 1;
}
