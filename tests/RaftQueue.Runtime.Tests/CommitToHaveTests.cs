using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

/// <summary>A node is ready if it keeps up with the leader. It need not be fully up to date at every instant.</summary>
public sealed class CommitToHaveTests
{
    private const long Second = 1_000_000;

    private static readonly (NodeId, Term) Leader = (new NodeId(1), new Term(2));

    [Fact]
    public void ItIsAllOfTheFirstContactAndLaterWhatWasASecondAgo()
    {
        var have = new CommitToHave();
        have.Note(Leader, new LogIndex(100), 0);
        Assert.Equal(new LogIndex(100), have.Index);
        have.Note(Leader, new LogIndex(150), Second / 2);
        Assert.Equal(new LogIndex(100), have.Index);
        have.Note(Leader, new LogIndex(200), Second);
        Assert.Equal(new LogIndex(100), have.Index);
        have.Note(Leader, new LogIndex(300), 2 * Second);
        Assert.Equal(new LogIndex(200), have.Index);
    }

    /// <summary>A node that was disconnected lacks the entries committed since, even if it was ready before.</summary>
    [Fact]
    public void ANewContactBeginsWithAllThatIsCommitted()
    {
        var have = new CommitToHave();
        have.Note(Leader, new LogIndex(100), 0);
        have.Note((NodeId.None, new Term(2)), new LogIndex(100), Second / 4);
        have.Note(Leader, new LogIndex(900), Second / 2);
        Assert.Equal(new LogIndex(900), have.Index);
    }

    [Fact]
    public void NothingKnownIsNothingToHave()
    {
        var have = new CommitToHave();
        have.Note(Leader, LogIndex.Zero, 0);
        Assert.Equal(LogIndex.Zero, have.Index);
        have.Note(Leader, new LogIndex(7), 1);
        Assert.Equal(new LogIndex(7), have.Index);
    }
}
