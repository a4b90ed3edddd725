using RaftQueue.Jobs;
using RaftQueue.Primitives;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests <see cref="DefiniteChecker"/>, which compares the leases that clients received with those that the log granted. The
/// histories and logs are handwritten.
/// </summary>
public sealed class DefiniteCheckerTests
{
    private readonly HistoryBuilder _history = new();
    private readonly List<LogGrant> _log = [];

    [Fact]
    public void AReportedLeaseMayEndInAnyWay()
    {
        Operation reported = _history.Lease(1, (20, 30), 2, 1);
        Granted(reported, fence: 1, index: 2, "ack");
        Check();
    }

    [Theory]
    [InlineData("revoke")]
    [InlineData("force")]
    [InlineData("expiry")]
    [InlineData(null)]
    public void AnUnreportedLeaseMayExpireOnlyIfTheNodeCouldNotRevokeIt(string? endedBy)
    {
        Operation open = _history.Lease(1, (20, 30), null, 0);
        Granted(open, fence: 1, index: 2, endedBy);
        Check(mayExpire: true);
        if (endedBy is "revoke" or "force")
            Check();
        else
            Fails("nor revoked");
    }

    [Theory]
    [InlineData("ack")]
    [InlineData("nack")]
    [InlineData("release")]
    [InlineData("reschedule")]
    public void AnUnreportedLeaseIsNeverUsed(string endedBy)
    {
        Operation open = _history.Lease(1, (20, 30), null, 0);
        Granted(open, fence: 1, index: 2, endedBy);
        Fails("was used", mayExpire: true);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(5, false)]
    [InlineData(6, true)]
    public void AnEmptyResponseRequiresThatTheLogGrantedNothingEarlier(int index, bool holds)
    {
        Granted(Empty(respondedAt: 5), fence: 1, index, "revoke");
        if (holds)
            Check();
        else
            Fails("an empty response", mayExpire: true);
    }

    [Theory]
    [InlineData(6, 2, false)]
    [InlineData(6, 5, false)]
    [InlineData(8, 5, true)]
    [InlineData(6, 9, true)]
    public void AnEarlierGrantToTheSameRequestIsReportedFirst(int fence, int index, bool holds)
    {
        Operation reported = _history.Lease(1, (20, 30), 5, 7);
        Granted(reported, fence: 7, index: 5, "ack");
        Granted(reported, fence, index, "expiry");
        if (holds)
            Check(mayExpire: true);
        else
            Fails("other leases", mayExpire: true);
    }

    [Fact]
    public void ARejectedRequestIsNeverGrantedALease()
    {
        Operation rejected = _history.Lease(1, (20, 30), null, 0);
        rejected.End = OperationEnd.NotApplied;
        Granted(rejected, fence: 1, index: 900, "revoke");
        Fails("rejected", mayExpire: true);
    }

    [Fact]
    public void OneShardsResponseDoesNotConstrainTheOtherShardsOfARequest()
    {
        Operation several = Empty(respondedAt: 5, spansShards: true);
        Granted(several, fence: 1, index: 2, "revoke");
        Check();
        Granted(several, fence: 2, index: 3, "expiry");
        Fails("nor revoked");
    }

    [Fact]
    public void AKeyedLeaseIsKeptForARetry()
    {
        Granted(Empty(respondedAt: 5, key: "k"), fence: 1, index: 6, "expiry");
        Check();
    }

    /// <summary>
    /// A lease request's idempotency key expires when its leases end, so a repeat after that may get a different response.
    /// </summary>
    [Theory]
    [InlineData(4, true)]
    [InlineData(6, false)]
    public void AKeyedRequestMayGetANewResponseAfterItsLeasesEnded(int endIndex, bool holds)
    {
        Granted(Empty(respondedAt: 5, key: "k"), fence: 1, index: 2, "expiry", endIndex);
        if (holds)
            Check();
        else
            Fails("an empty response");
    }

    private Operation Empty(int respondedAt, bool spansShards = false, string? key = null)
    {
        Operation call = _history.Add(
            new Operation
            {
                Id = _history.Calls.Count + 1,
                Kind = OperationKind.Lease,
                Shard = default,
                InvokedNs = 1,
                ReturnedNs = 2,
                Queue = "q",
                Worker = "w",
                IdempotencyKey = key,
                SpansShards = spansShards,
            },
            respondedAt
        );
        call.Code = ResultCode.Empty;
        return call;
    }

    private void Granted(Operation call, int fence, int index, string? endedBy, int endIndex = 0) =>
        _log.Add(
            new LogGrant
            {
                Job = HistoryBuilder.Job(1),
                Fence = (ulong)fence,
                Index = new LogIndex(index),
                StampMs = index,
                Worker = call.Worker,
                Origin = default,
                Number = 0,
                RunAtMs = 0,
                Call = call,
                EndedBy = endedBy,
                EndIndex = new LogIndex(endIndex),
            }
        );

    private void Check(bool mayExpire = false) => DefiniteChecker.Check(new History(_history.Calls), _log, _ => mayExpire);

    private void Fails(string finding, bool mayExpire = false)
    {
        var violated = Assert.Throws<PropertyViolatedException>(() => Check(mayExpire));
        Assert.Equal("P2", violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
