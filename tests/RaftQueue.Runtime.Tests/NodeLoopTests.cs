using RaftQueue.Primitives;

namespace RaftQueue.Runtime.Tests;

public sealed class NodeLoopTests : IClock, ILoopBody
{
    private long _turnMs;
    private Action? _duringTurn;

    public long MonotonicMicroseconds { get; private set; } = 5_000_000;

    public long WallUnixMs => 0;

    [Fact]
    public void TheLongestTurnOfTheLastMinuteIsKnown()
    {
        var loop = new NodeLoop("apply", this, this, _ => { });
        Assert.Equal(300, LongestAfter(300));
        Assert.Equal(300, LongestAfter(20));
        Assert.Equal(700, LongestAfter(700));
        MonotonicMicroseconds += 60_000_000;
        Assert.Equal(new LoopStatus("apply", 0), loop.Status);
        Assert.Equal(20, LongestAfter(20));

        long LongestAfter(long turnMs)
        {
            _turnMs = turnMs;
            loop.RunOnce();
            return loop.Status.LongestTurnMicroseconds / 1000;
        }
    }

    [Fact]
    public void ATurnCountsBeforeItEnds()
    {
        var loop = new NodeLoop("log", this, this, _ => { });
        LoopStatus? whileHung = null;
        _turnMs = 70_000;
        _duringTurn = () => whileHung = loop.Status;
        loop.RunOnce();
        Assert.Equal(new LoopStatus("log", 70_000_000), whileHung);
    }

    long ILoopBody.RunOnce()
    {
        MonotonicMicroseconds += _turnMs * 1000;
        _duringTurn?.Invoke();
        return ILoopBody.Never;
    }
}
