using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

/// <summary>
/// Tests <see cref="ReadinessIndex"/>, the log index that a node must have applied to report itself ready. It trails the commit
/// index, so that a node that keeps up under load stays ready.
/// </summary>
public sealed class ReadinessIndexTests
{
    private const long Second = 1_000_000;

    private static readonly (NodeId, Term) Leader = (new NodeId(1), new Term(2));

    [Fact]
    public void TheTargetIsTheFirstKnownCommitAndThenTheCommitOfASecondAgo()
    {
        var target = new ReadinessIndex();
        target.Update(Leader, new LogIndex(100), 0);
        Assert.Equal(new LogIndex(100), target.Index);
        target.Update(Leader, new LogIndex(150), Second / 2);
        Assert.Equal(new LogIndex(100), target.Index);
        target.Update(Leader, new LogIndex(200), Second);
        Assert.Equal(new LogIndex(100), target.Index);
        target.Update(Leader, new LogIndex(300), 2 * Second);
        Assert.Equal(new LogIndex(200), target.Index);
    }

    /// <summary>
    /// A node that was disconnected lacks the entries that were committed in the meantime. After it reconnects, it must reach the
    /// current commit index to count as ready, even if it was ready before.
    /// </summary>
    [Fact]
    public void AfterReconnectingTheTargetIsTheCurrentCommit()
    {
        var target = new ReadinessIndex();
        target.Update(Leader, new LogIndex(100), 0);
        target.Update((NodeId.None, new Term(2)), new LogIndex(100), Second / 4);
        target.Update(Leader, new LogIndex(900), Second / 2);
        Assert.Equal(new LogIndex(900), target.Index);
    }

    [Fact]
    public void TheTargetIsZeroUntilACommitIsKnown()
    {
        var target = new ReadinessIndex();
        target.Update(Leader, LogIndex.Zero, 0);
        Assert.Equal(LogIndex.Zero, target.Index);
        target.Update(Leader, new LogIndex(7), 1);
        Assert.Equal(new LogIndex(7), target.Index);
    }
}
