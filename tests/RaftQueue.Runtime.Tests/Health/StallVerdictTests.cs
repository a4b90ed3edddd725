namespace RaftQueue.Runtime.Tests;

/// <summary>Tests both sides of every threshold of <see cref="StallVerdict"/>.</summary>
public sealed class StallVerdictTests
{
    [Theory]
    [InlineData(0, 0, 0, 0, 0, false, NodeProblem.None, false)]
    // A stall begins after four election timeouts.
    [InlineData(400, 0, 0, 101, 0, false, NodeProblem.None, false)]
    [InlineData(401, 0, 0, 101, 0, true, NodeProblem.DiskStalled, false)]
    [InlineData(0, 400, 0, 0, 101, false, NodeProblem.None, false)]
    [InlineData(0, 401, 0, 0, 101, false, NodeProblem.ApplyStalled, false)]
    // A slow disk may take as long as six recent writes, but the apply loop may not.
    [InlineData(3_000, 0, 500, 101, 0, false, NodeProblem.None, false)]
    [InlineData(3_001, 0, 500, 101, 0, true, NodeProblem.DiskStalled, true)]
    [InlineData(0, 401, 500, 0, 101, false, NodeProblem.ApplyStalled, false)]
    // The peers must be ahead in the same work for more than an election timeout.
    [InlineData(401, 0, 0, 100, 101, true, NodeProblem.None, false)]
    [InlineData(0, 401, 0, 101, 100, false, NodeProblem.None, false)]
    // A stall that the peers share becomes a problem when requests time out.
    [InlineData(5_000, 0, 0, 0, 0, true, NodeProblem.None, true)]
    [InlineData(5_001, 0, 0, 0, 0, true, NodeProblem.DiskStalled, true)]
    [InlineData(0, 5_000, 0, 0, 0, false, NodeProblem.None, true)]
    [InlineData(0, 5_001, 0, 0, 0, false, NodeProblem.ApplyStalled, true)]
    // A hang begins after ten election timeouts.
    [InlineData(1_000, 1_000, 0, 0, 0, true, NodeProblem.None, false)]
    [InlineData(1_001, 0, 0, 0, 0, true, NodeProblem.None, true)]
    [InlineData(0, 1_001, 0, 0, 0, false, NodeProblem.None, true)]
    // If both are stalled, the disk is reported, unless the peers share its stall.
    [InlineData(401, 900, 0, 101, 101, true, NodeProblem.DiskStalled, false)]
    [InlineData(401, 900, 0, 0, 101, true, NodeProblem.ApplyStalled, false)]
    public void TheDurationsDecideTheVerdict(
        long logMs,
        long applyMs,
        long recentWriteMs,
        long logBehindMs,
        long applyBehindMs,
        bool isLogStalled,
        NodeProblem problem,
        bool isHung
    )
    {
        var sample = new StallSample(logMs, applyMs, recentWriteMs, logBehindMs, applyBehindMs);
        Assert.Equal(
            new StallVerdict(isLogStalled, problem, isHung),
            StallVerdict.Decide(sample, electionTimeoutMs: 100, requestTimeoutMs: 5_000)
        );
    }
}
