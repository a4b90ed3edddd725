using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

public sealed class LateCheckerTests
{
    [Theory]
    [InlineData(5_000, LateChecker.MaxLatenessMs, 0, 0, true)]
    [InlineData(5_000, LateChecker.MaxLatenessMs + 1, 0, 0, false)]
    [InlineData(5_000, LateChecker.MaxLatenessMs + 2, 1, 0, true)]
    [InlineData(5_000, LateChecker.MaxLatenessMs + 3, 1, 0, false)]
    [InlineData(5_000, LateChecker.MaxLatenessMs + 265, 0, 265, true)]
    [InlineData(5_000, LateChecker.MaxLatenessMs + 266, 0, 265, false)]
    [InlineData(-1, 60_000, 0, 0, true)]
    [InlineData(0, 60_000, 0, 0, false)]
    public void JobsBecomeReadyOnTimeAfterAllFaultsHaveHealed(
        long afterHealMs,
        long lateMs,
        long leftDue,
        long steppedMs,
        bool holds
    )
    {
        const long HealedMs = 1_000_000;
        void Check() =>
            LateChecker.Check(
                new ShardId(0),
                [(new LogIndex(1), HealedMs + 9, 9), (new LogIndex(2), HealedMs + afterHealMs + lateMs, lateMs)],
                HealedMs,
                leftDue,
                index => index == new LogIndex(2) ? steppedMs : 0
            );
        if (holds)
            Check();
        else
            Assert.Equal("P11", Assert.Throws<PropertyViolatedException>(Check).Property);
    }
}
