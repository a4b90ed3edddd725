using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class TimeCheckerTests
{
    private const long Start = 1_000_000;

    private static readonly ShardId Shard = new(0);
    private static readonly NodeId One = new(1);

    private readonly TimeChecker _checker = new();

    [Fact]
    public void ATermBeginsAtTheLastStampOrAtTheMedianOfAMajority()
    {
        Begins(Start, last: Start - 500);
        Begins(Start + 20, last: Start - 500);
        Fails(() => Begins(Start - 1, last: Start - 500), "1 ms before what a majority's clocks show");
        Fails(() => Begins(Start + 21, last: Start - 500), "1 ms after what a majority's clocks show");
        // The previous leader's clock was ahead. Cluster time may stall, but it must never go backward.
        Begins(Start + 9_000, last: Start + 9_000);
        Fails(() => Begins(Start + 8_999, last: Start + 9_000), "1 ms before the last stamp");
        Fails(() => Begins(Start + 9_001, last: Start + 9_000), "8981 ms after what a majority's clocks show");
        Begins(Start + 9_001, last: null);
    }

    [Fact]
    public void TimeIsSlewedByAtMostATenthBetweenAnyTwoEntries()
    {
        Begins(Start, last: 0);
        Stamps(Start + 1_100, afterMs: 1_000);
        Stamps(Start + 2_000, afterMs: 2_000);
        Fails(
            () => Stamps(Start + 3_114, afterMs: 3_000),
            "1114 ms after the last one, 1000 ms later: 1 ms more than corrections may add"
        );
        Stamps(Start + 3_110, afterMs: 3_000);
        Fails(() => Stamps(Start + 3_997, afterMs: 4_000), "1 ms less than corrections may leave");
        Stamps(Start + 4_000, afterMs: 4_000);
    }

    [Fact]
    public void TimeStepsForwardOnlyAsFarAsAMajorityAgrees()
    {
        Begins(Start, last: 0);
        Stamps(Start + 60_000, afterMs: 1_000, agreedMs: Start + 60_000);
        Stamps(Start + 61_000, afterMs: 2_000);
        Fails(() => Stamps(Start + 90_001, afterMs: 3_000, agreedMs: Start + 90_000), "more than corrections may add");
        Fails(() => Stamps(Start + 63_500, afterMs: 3_000, agreedMs: Start + 90_000), "more than corrections may add");
    }

    /// <summary>
    /// A forward jump of cluster time (the clock with which the leader timestamps log entries) must be checked against the nodes'
    /// clocks when it happens, because those clocks may have changed by the time of the next entry.
    /// </summary>
    [Fact]
    public void AStepBetweenTwoEntriesIsCheckedWhenItHappens()
    {
        void Shows(long timeMs, long afterMs, long agreedMs) =>
            _checker.OnClusterTime(Shard, 3, One, timeMs, afterMs * 1_000, () => agreedMs);

        Begins(Start, last: 0);
        Shows(Start + 60_000, afterMs: 1_000, agreedMs: Start + 60_000);
        Fails(() => Stamps(Start + 61_114, afterMs: 2_000), "1 ms more than corrections may add");
        Fails(() => Stamps(Start + 60_887, afterMs: 2_000), "1 ms less than corrections may leave");
        Stamps(Start + 61_000, afterMs: 2_000);
        // The clocks of a majority of the nodes do not support this jump, so the checker rejects the next timestamp that includes
        // it.
        Shows(Start + 90_000, afterMs: 3_000, agreedMs: Start + 62_000);
        Fails(() => Stamps(Start + 91_000, afterMs: 4_000), "more than corrections may add");
    }

    [Fact]
    public void TimeFarBehindAMajorityMustStepInsteadOfSlewing()
    {
        void Look(long behindMs)
        {
            for (int i = 0; i < 5; i++)
            {
                long median = Start + (i * 1_000);
                _checker.CheckConvergence(
                    Shard,
                    3,
                    One,
                    Start - behindMs + (i * 1_100),
                    i * 1_000_000,
                    minMs: median,
                    maxMs: median,
                    agreedMs: median
                );
            }
        }

        Look(2_000);
        Fails(() => Look(9_000), "behind the median");
    }

    /// <summary>
    /// The checker limits the sum of all corrections to cluster time, so many small forward jumps must be reported just like one
    /// large jump.
    /// </summary>
    [Fact]
    public void SmallStepsAddUp()
    {
        Begins(Start, last: 0);
        long at = 0;
        Fails(
            () =>
            {
                while (at < 1_000)
                    Stamps(Start + (++at * 13 / 10), at);
            },
            "more than corrections may add"
        );
        Assert.InRange(at, 50, 80);
    }

    [Fact]
    public void ABackwardClockJumpIsDetectedByStalledStamps()
    {
        Begins(Start, last: 0);
        Stamps(Start + 1_000, afterMs: 1_000);
        Stamps(Start + 1_000, afterMs: 1_010);
        Fails(() => Stamps(Start + 1_000, afterMs: 1_020), "less than corrections may leave");
        Fails(() => Stamps(Start + 999, afterMs: 1_000), "time goes back");
    }

    /// <summary>
    /// After a leader's process was paused, the clock with which it timestamps log entries may catch up in one jump. The checker
    /// must accept the jump even after the first new entry, because a membership change can get its timestamp before the clock is
    /// corrected.
    /// </summary>
    [Fact]
    public void APauseMayBeCorrectedInOneStep()
    {
        Begins(Start, last: 0);
        Stamps(Start + 10_000, afterMs: 10_000, isCorrected: false);
        Stamps(Start + 11_000, afterMs: 10_000);
        Fails(() => Stamps(Start + 11_025, afterMs: 10_010), "1 ms more than corrections may add");
    }

    [Fact]
    public void TermsAndShardsAreIndependentAndUnobservedTermsAreNotChecked()
    {
        Begins(Start, last: 0);
        _checker.OnTimestamp(Shard, 4, One, Start + 50_000, 0, isCorrected: true, () => Start);
        _checker.OnTimestamp(Shard, 3, new NodeId(2), Start + 50_000, 0, isCorrected: true, () => Start);
        _checker.OnTimestamp(new ShardId(1), 3, One, Start + 50_000, 0, isCorrected: true, () => Start);
        Fails(() => Stamps(Start + 50_000, afterMs: 1), "more than corrections may add");
    }

    [Theory]
    [InlineData(-5_000, 1_100, true)]
    [InlineData(-5_000, 1_000, false)]
    [InlineData(-5_000, 900, false)]
    [InlineData(5_000, 900, true)]
    [InlineData(5_000, 1_000, false)]
    [InlineData(5_000, 1_100, false)]
    [InlineData(50, 1_100, true)]
    public void TimeIsSlewedTowardTheMedianAndNotAwayFromIt(long fromMedianMs, long msPerSecond, bool isRight)
    {
        void Look()
        {
            for (int i = 0; i < 5; i++)
            {
                long median = Start + (i * 1_000);
                _checker.CheckConvergence(
                    Shard,
                    3,
                    One,
                    Start + fromMedianMs + (i * msPerSecond),
                    i * 1_000_000,
                    minMs: median - 60,
                    maxMs: median + 60,
                    agreedMs: 0
                );
            }
        }

        if (isRight)
            Look();
        else
            Fails(Look, fromMedianMs < 0 ? "behind the median" : "ahead of the median");
    }

    [Fact]
    public void ANewLeaderOrOneWithoutAMajorityNeedNotCorrectItsTime()
    {
        for (int i = 0; i < 9; i++)
        {
            _checker.CheckConvergence(
                Shard,
                3 + (i / 3),
                One,
                Start + (i * 1_000),
                i * 1_000_000,
                minMs: Start + 90_000,
                maxMs: Start + 90_000,
                agreedMs: 0
            );
        }

        for (int i = 0; i < 9; i++)
        {
            if (i % 3 == 0)
                _checker.ResetConvergence(Shard);
            _checker.CheckConvergence(
                Shard,
                9,
                One,
                Start + (i * 1_000),
                i * 1_000_000,
                minMs: Start + 90_000,
                maxMs: Start + 90_000,
                agreedMs: 0
            );
        }
    }

    private void Begins(long stampMs, long? last) =>
        _checker.OnTermStart(Shard, 3, One, stampMs, 0, last, minMs: Start, maxMs: Start + 20);

    private void Stamps(long stampMs, long afterMs, bool isCorrected = true, long agreedMs = 0) =>
        _checker.OnTimestamp(Shard, 3, One, stampMs, afterMs * 1_000, isCorrected, () => agreedMs);

    private static void Fails(Action act, string finding)
    {
        var violated = Assert.Throws<PropertyViolatedException>(act);
        Assert.Equal("P5", violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
