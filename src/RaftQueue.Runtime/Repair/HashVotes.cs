using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>The state hashes that other voters reported for one log index, at most one per voter.</summary>
internal sealed class HashVotes
{
    private readonly Dictionary<NodeId, ulong> _reported = [];

    /// <summary>Records a voter's hash, replacing any earlier one.</summary>
    public void Add(NodeId voter, ulong hash) => _reported[voter] = hash;

    public HashVerdict Evaluate(NodeId self, ulong own, IReadOnlyList<MemberInfo> voters)
    {
        int majority = (voters.Count / 2) + 1;
        var all = new Dictionary<NodeId, ulong>(_reported) { [self] = own };
        ulong[] reported = [.. voters.Where(voter => all.ContainsKey(voter.Id)).Select(voter => all[voter.Id])];
        int largestOther = reported
            .Where(hash => hash != own)
            .GroupBy(hash => hash)
            .Select(same => same.Count())
            .DefaultIfEmpty()
            .Max();
        if (reported.Count(hash => hash == own) >= majority)
            return HashVerdict.Agreed;
        if (largestOther >= majority)
            return HashVerdict.Outvoted;
        if (reported.Length == voters.Count)
            return HashVerdict.NoMajority;
        return largestOther > 0 ? HashVerdict.Disputed : HashVerdict.Open;
    }

    /// <summary>Returns whether any voter reported a hash other than <paramref name="own"/>.</summary>
    public bool AnyDiffers(ulong own) => _reported.Values.Any(reported => reported != own);

    /// <summary>Returns whether a majority of the voters reported the same hash, not counting this node's own.</summary>
    public bool HaveMajority(IReadOnlyList<MemberInfo> voters) =>
        _reported.Values.Any(hash =>
            voters.Count(voter => _reported.TryGetValue(voter.Id, out ulong reported) && reported == hash) > voters.Count / 2
        );
}

/// <summary>The result of comparing this node's hash at an index with those of the other voters.</summary>
internal enum HashVerdict
{
    /// <summary>
    /// Undecided: no voter has reported a different hash, but too few have reported the same one to form a majority.
    /// </summary>
    Open,

    /// <summary>A majority of the voters has the same hash as this node.</summary>
    Agreed,

    /// <summary>A voter disagrees, and no hash is known to have a majority.</summary>
    Disputed,

    /// <summary>A majority has a different hash.</summary>
    Outvoted,

    /// <summary>All voters have reported, and no hash has a majority.</summary>
    NoMajority,
}
