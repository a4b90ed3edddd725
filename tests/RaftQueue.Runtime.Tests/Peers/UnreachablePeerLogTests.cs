using RaftQueue.Primitives;
using RaftQueue.TestKit;

namespace RaftQueue.Runtime.Tests;

public sealed class UnreachablePeerLogTests
{
    [Fact]
    public void EachPeerIsReportedAfterFiveSecondsAndThenEveryThirty()
    {
        var clock = new FakeClock();
        var lines = new WarningLog();
        var log = new UnreachablePeerLog(lines, clock);
        for (int second = 0; second <= 50; second++)
        {
            if (second == 10)
                log.Connected(new NodeId(3));
            log.DialFailed(new NodeId(2), "b:1", $"failure at {second}");
            log.DialFailed(new NodeId(3), "c:1", $"failure at {second}");
            clock.AdvanceMs(1000);
        }

        Assert.Equal(
            [
                "cannot reach node 2 at b:1: failure at 5",
                "cannot reach node 3 at c:1: failure at 5",
                "cannot reach node 3 at c:1: failure at 15",
                "cannot reach node 2 at b:1: failure at 35",
                "cannot reach node 3 at c:1: failure at 45",
            ],
            lines.Warnings
        );
    }

    private sealed class WarningLog : INodeLog
    {
        public List<string> Warnings { get; } = [];

        public void Info(string message) => Assert.Fail(message);

        public void Warning(string message) => Warnings.Add(message);

        public void Error(string message, Exception? exception = null) => Assert.Fail(message);
    }
}
