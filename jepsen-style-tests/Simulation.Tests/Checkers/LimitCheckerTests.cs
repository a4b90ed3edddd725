using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

public sealed class LimitCheckerTests
{
    private static readonly Limit TwoAtOnce = new(2, null);
    private static readonly Limit TwoPerSecond = new(null, new RateLimit(2, 1000, 2));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void OneLeaseTooManyIsFound(bool isStart)
    {
        LimitChecker.Check([new LogPermit("api", TwoAtOnce, 2, isStart, 1, 0)]);
        Assert.Throws<PropertyViolatedException>(() => LimitChecker.Check([new LogPermit("api", TwoAtOnce, 3, isStart, 1, 0)]));
    }

    [Fact]
    public void OneStartTooManyInASpanIsFound()
    {
        LimitChecker.Check([
            Start("api", 0),
            Start("api", 1),
            Start("other", 2),
            Start("api", 3) with
            {
                IsStart = false,
            },
            Start("api", 1001),
        ]);
        Assert.Throws<PropertyViolatedException>(() =>
            LimitChecker.Check([Start("api", 0), Start("api", 1), Start("api", 1000)])
        );
    }

    private static LogPermit Start(string name, long stampMs) => new(name, TwoPerSecond, 1, IsStart: true, 1, stampMs);
}
