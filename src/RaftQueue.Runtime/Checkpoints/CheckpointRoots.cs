using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime;

/// <summary>
/// The root hashes of one shard's checkpoints by log index, both this node's and those that voters reported, which are compared
/// to detect diverged state. A node that skipped a checkpoint has no vote on it. At most <see cref="MaxPositions"/> checkpoints
/// are stored per node. Used on the replica loop.
/// </summary>
internal sealed class CheckpointRoots
{
    /// <summary>The number of recent checkpoints whose root hashes are stored for this node and for each voter.</summary>
    public const int MaxPositions = 8;

    private readonly List<(LogIndex Index, ulong Root)> _own = [];
    private readonly Dictionary<NodeId, List<(LogIndex Index, ulong Root)>> _reported = [];

    /// <summary>The root hashes of this node's recent checkpoints, in index order.</summary>
    public IReadOnlyList<(LogIndex Index, ulong Root)> Own => _own;

    public void Add(LogIndex index, ulong root) => Put(_own, index, root);

    /// <summary>Discards this node's root hashes because its state has been replaced.</summary>
    public void ClearOwn() => _own.Clear();

    public void AddReported(NodeId voter, LogIndex index, ulong root)
    {
        if (!_reported.TryGetValue(voter, out List<(LogIndex Index, ulong Root)>? roots))
            _reported.Add(voter, roots = []);
        Put(roots, index, root);
    }

    /// <summary>Discards the reports of nodes that are not voters.</summary>
    public void KeepOnly(IReadOnlyList<MemberInfo> voters)
    {
        foreach (NodeId peer in _reported.Keys.ToList())
        {
            if (!voters.Any(voter => voter.Id == peer))
                _reported.Remove(peer);
        }
    }

    /// <summary>
    /// Compares the root hashes of this node's checkpoints after <see cref="Agreed"/> with those that the voters reported, and
    /// advances <see cref="Agreed"/> if a majority matches. Returns the worst verdict and the checkpoint that it applies to.
    /// </summary>
    public (HashVerdict Verdict, LogIndex Index, ulong Root) Compare(NodeId self, IReadOnlyList<MemberInfo> voters)
    {
        (HashVerdict Verdict, LogIndex Index, ulong Root) worst = (HashVerdict.Open, LogIndex.Zero, 0);
        for (int position = _own.Count - 1; position >= 0 && _own[position].Index > Agreed; position--)
        {
            (LogIndex index, ulong root) = _own[position];
            HashVerdict verdict = VotesAt(index).Evaluate(self, root, voters);
            if (verdict == HashVerdict.Agreed)
                Agreed = index;
            else if (verdict > worst.Verdict)
                worst = (verdict, index, root);
        }

        return worst;
    }

    /// <summary>
    /// The index of the newest checkpoint whose root hash a majority is known to share with this node, or zero if there is none
    /// yet.
    /// </summary>
    public LogIndex Agreed { get; private set; }

    /// <summary>
    /// Returns the index of the newest checkpoint of whichever node is furthest behind, among this node and the given voters.
    /// Returns zero if any of them has no known checkpoint.
    /// </summary>
    public LogIndex HeldByAll(IEnumerable<NodeId> others)
    {
        LogIndex held = NewestOf(_own);
        foreach (NodeId voter in others)
            held = LogIndex.Min(held, NewestOf(_reported.GetValueOrDefault(voter)));
        return held;
    }

    /// <summary>
    /// Returns whether voters reported different root hashes for a checkpoint after <see cref="Agreed"/> that this node skipped.
    /// This node does not know which is correct, but a checkpoint of its own could break the tie.
    /// </summary>
    public bool OthersDiffer() =>
        _reported
            .Values.SelectMany(roots => roots)
            .Any(reported =>
                reported.Index > Agreed
                && !_own.Exists(own => own.Index == reported.Index)
                && VotesAt(reported.Index).AnyDiffers(reported.Root)
            );

    /// <summary>
    /// Returns whether a new checkpoint is needed because voters reported one that this node skipped, and no majority agrees on
    /// the hash of that checkpoint or a later one. A node that wrote it may have stopped serving requests after seeing a
    /// conflicting hash from a node that has since restarted. Only comparing a new checkpoint lets it resume.
    /// </summary>
    public bool IsUndecidedElsewhere(IReadOnlyList<MemberInfo> voters)
    {
        LogIndex decided = Agreed;
        LogIndex open = LogIndex.Zero;
        foreach ((LogIndex index, _) in _reported.Values.SelectMany(roots => roots))
        {
            if (index <= decided || _own.Exists(own => own.Index == index))
                continue;
            if (VotesAt(index).HaveMajority(voters))
                decided = index;
            else
                open = LogIndex.Max(open, index);
        }

        return open > decided;
    }

    private static LogIndex NewestOf(List<(LogIndex Index, ulong Root)>? roots) =>
        roots is { Count: > 0 } ? roots[^1].Index : LogIndex.Zero;

    private HashVotes VotesAt(LogIndex index)
    {
        var votes = new HashVotes();
        foreach ((NodeId voter, List<(LogIndex Index, ulong Root)> roots) in _reported)
        {
            foreach ((LogIndex reported, ulong root) in roots)
            {
                if (reported == index)
                    votes.Add(voter, root);
            }
        }

        return votes;
    }

    private static void Put(List<(LogIndex Index, ulong Root)> roots, LogIndex index, ulong root)
    {
        int position = roots.Count;
        while (position > 0 && roots[position - 1].Index > index)
            position--;
        if (position > 0 && roots[position - 1].Index == index)
            roots[position - 1] = (index, root);
        else
            roots.Insert(position, (index, root));
        if (roots.Count > MaxPositions)
            roots.RemoveAt(0);
    }
}
