using RaftQueue.Consensus;
using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

/// <summary>Tests how a node evaluates the state hashes that other nodes report.</summary>
public sealed class HashVotesTests
{
    private static readonly MemberInfo[] Five =
    [
        .. Enumerable
            .Range(1, 5)
            .Select(id => new MemberInfo(new NodeId(id), new Incarnation((ulong)id), $"n{id}:1", $"http://n{id}")),
    ];

    /// <summary>Checks the verdict for each combination of reported hashes.</summary>
    /// <param name="voters">The number of voters. Node 1 is the local node.</param>
    /// <param name="reported">One character per node, starting with node 1: its hash, or a dot if it has reported none.</param>
    [Theory]
    [InlineData(3, "a..", "Open")]
    [InlineData(3, "aa.", "Agreed")]
    [InlineData(3, "aab", "Agreed")]
    [InlineData(3, "ab.", "Disputed")]
    [InlineData(3, "abb", "Outvoted")]
    [InlineData(3, "abc", "NoMajority")]
    [InlineData(5, "aa...", "Open")]
    [InlineData(5, "aaa..", "Agreed")]
    [InlineData(5, "aaabb", "Agreed")]
    [InlineData(5, "ab...", "Disputed")]
    [InlineData(5, "abbc.", "Disputed")]
    [InlineData(5, "abbb.", "Outvoted")]
    [InlineData(5, "aabbb", "Outvoted")]
    [InlineData(5, "aabbc", "NoMajority")]
    [InlineData(1, "a", "Agreed")]
    public void MajoritiesDecide(int voters, string reported, string expected)
    {
        var votes = new HashVotes();
        for (int i = 1; i < voters; i++)
        {
            if (reported[i] != '.')
                votes.Add(new NodeId(i + 1), reported[i]);
        }

        Assert.Equal(expected, votes.Evaluate(new NodeId(1), reported[0], Five[..voters]).ToString());
    }

    [Fact]
    public void ALearnerIsNotCounted()
    {
        var votes = new HashVotes();
        votes.Add(new NodeId(2), 'b');
        MemberInfo[] others = Five[1..4];
        Assert.Equal(HashVerdict.Disputed, votes.Evaluate(new NodeId(1), 'a', others));
        votes.Add(new NodeId(3), 'c');
        Assert.Equal(HashVerdict.Disputed, votes.Evaluate(new NodeId(1), 'a', others));
        votes.Add(new NodeId(4), 'b');
        Assert.Equal(HashVerdict.Outvoted, votes.Evaluate(new NodeId(1), 'a', others));
    }

    [Fact]
    public void RootsAreCheckedOnlyAfterTheNewestAgreedPosition()
    {
        var roots = new CheckpointRoots();
        roots.Add(new LogIndex(10), 1);
        roots.AddReported(new NodeId(2), new LogIndex(10), 2);
        Assert.Equal((HashVerdict.Disputed, new LogIndex(10), 1UL), roots.Compare(new NodeId(1), Five[..3]));
        roots.Add(new LogIndex(20), 3);
        roots.AddReported(new NodeId(3), new LogIndex(20), 3);
        Assert.Equal(HashVerdict.Open, roots.Compare(new NodeId(1), Five[..3]).Verdict);
        roots.AddReported(new NodeId(3), new LogIndex(10), 2);
        Assert.Equal(HashVerdict.Open, roots.Compare(new NodeId(1), Five[..3]).Verdict);
        roots.Add(new LogIndex(30), 4);
        roots.AddReported(new NodeId(2), new LogIndex(30), 5);
        roots.AddReported(new NodeId(3), new LogIndex(30), 5);
        Assert.Equal((HashVerdict.Outvoted, new LogIndex(30), 4UL), roots.Compare(new NodeId(1), Five[..3]));
        roots.KeepOnly(Five[..2]);
        Assert.Equal(HashVerdict.Disputed, roots.Compare(new NodeId(1), Five[..3]).Verdict);
    }

    [Fact]
    public void APositionThatOnlyOthersHaveIsOpenUntilAMajorityHasItOrALaterOne()
    {
        var roots = new CheckpointRoots();
        roots.Add(new LogIndex(10), 1);
        roots.AddReported(new NodeId(2), new LogIndex(10), 1);
        Assert.Equal(HashVerdict.Open, roots.Compare(new NodeId(1), Five[..3]).Verdict);
        Assert.Equal(new LogIndex(10), roots.Agreed);
        Assert.False(roots.IsUndecidedElsewhere(Five[..3]));
        roots.AddReported(new NodeId(3), new LogIndex(20), 2);
        Assert.True(roots.IsUndecidedElsewhere(Five[..3]));
        roots.AddReported(new NodeId(2), new LogIndex(20), 3);
        Assert.True(roots.IsUndecidedElsewhere(Five[..3]));
        roots.AddReported(new NodeId(3), new LogIndex(30), 4);
        roots.AddReported(new NodeId(2), new LogIndex(30), 4);
        Assert.False(roots.IsUndecidedElsewhere(Five[..3]));

        // `IsUndecidedElsewhere` considers only checkpoints that this node skipped. This node has the checkpoint at index 40 and
        // can compare the hashes itself, so the result must stay false.
        roots.Add(new LogIndex(40), 5);
        roots.AddReported(new NodeId(3), new LogIndex(40), 5);
        Assert.False(roots.IsUndecidedElsewhere(Five[..3]));
    }

    [Fact]
    public void RootsAreBounded()
    {
        var roots = new CheckpointRoots();
        for (int i = 1; i <= 100; i++)
        {
            roots.Add(new LogIndex(i), (ulong)i);
            roots.AddReported(new NodeId(2), new LogIndex(101 - i), 0);
        }

        Assert.Equal(CheckpointRoots.MaxPositions, roots.Own.Count);
        Assert.Equal(Enumerable.Range(93, CheckpointRoots.MaxPositions), roots.Own.Select(own => (int)own.Index.Value));
        // Of the checkpoints that the other node reported, those with the highest log indexes are kept too, regardless of their
        // arrival order.
        Assert.Equal(new LogIndex(100), roots.Compare(new NodeId(1), Five[..3]).Index);
    }
}
