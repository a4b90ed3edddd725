using RaftQueue.Push;

namespace RaftQueue.Cli.Tests;

public sealed class ThrottlingTests
{
    private readonly Throttling _throttling = new();

    [Theory]
    [InlineData(0, 5, null)]
    [InlineData(5, 0, 11)]
    [InlineData(1, 5, 101)]
    public void ARejectedJobFailsOnlyWhileOthersSucceed(int successes, int otherRejections, int? failsAt)
    {
        int? failedAt = null;
        for (int round = 1; round <= 1000 && failedAt is null; round++)
        {
            failedAt = _throttling.RecordRejection("job", retryAfter: null, nowMs: 0).Fails ? round : null;
            for (int i = 0; i < successes; i++)
                _throttling.RecordSuccess("other");
            for (int i = 0; i < otherRejections; i++)
                _throttling.RecordRejection("other", retryAfter: null, nowMs: 0);
        }

        Assert.Equal(failsAt, failedAt);
    }

    [Fact]
    public void AnOutageBehindAProxyPausesTheWorkerForLongerUntilAJobSucceeds()
    {
        for (int i = 0; i < 1000; i++)
            _throttling.RecordUnavailable(nowMs: 0);
        Assert.Equal((true, false), (_throttling.IsPaused(nowMs: 3999), _throttling.IsPaused(nowMs: 4000)));
        _throttling.RecordSuccess("job");
        Assert.False(_throttling.IsPaused(nowMs: 0));
    }

    [Fact]
    public void RepeatedRejectionsBackOffAndPauseTheWorkerBriefly()
    {
        double Reject(TimeSpan? retryAfter = null) => _throttling.RecordRejection("job", retryAfter, nowMs: 0).Delay.TotalSeconds;
        Assert.Equal([1, 2, 4, 8, 16, 30, 30], Enumerable.Range(0, 7).Select(_ => Reject()).ToArray());
        Assert.False(_throttling.IsPaused(nowMs: 0));
        Assert.Equal((1, 120, 86_400), (Reject(TimeSpan.MinValue), Reject(TimeSpan.FromMinutes(2)), Reject(TimeSpan.MaxValue)));
        Assert.Equal((true, false), (_throttling.IsPaused(nowMs: 0), _throttling.IsPaused(nowMs: 1000)));
    }
}
