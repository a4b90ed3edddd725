using RaftQueue.Checkers;
using RaftQueue.Jobs;
using static RaftQueue.Harness.Tests.HttpHistoryBuilder;

namespace RaftQueue.Harness.Tests;

/// <summary>Tests that the history records exactly what an HTTP response reveals to a client.</summary>
public sealed class HttpHistoryTests
{
    private readonly HttpHistoryBuilder _history = new();

    [Fact]
    public void AnAcceptedEnqueueRecordsItsJobAndLogIndex()
    {
        Operation call = _history.Enqueued(5, 12);
        Assert.Equal((OperationEnd.Applied, "ok", 12L), (call.End, call.Type, call.Index.Value));
        Assert.Equal((Job(5), true), (call.Jobs[0].Job, call.Jobs[0].Created));
        Operation again = _history.Enqueued(5, 12, replayed: true);
        Assert.True(again.Replayed);
        Operation held = _history.Enqueue(
            6,
            Response(200, "0:13", Text(Job(5), "ready", 5, more: ",\"duplicate\":true,\"replaced\":false"))
        );
        Assert.Equal((Job(5), false, false), (held.Jobs[0].Job, held.Jobs[0].Created, held.Jobs[0].Replaced));
    }

    [Theory]
    [InlineData(503, "no_leader", "NoLeader")]
    [InlineData(503, "overloaded", "Overloaded")]
    [InlineData(400, "invalid_request", "InvalidRequest")]
    public void ARejectionWithoutALogIndexIsNotApplied(int status, string code, string rejection)
    {
        Operation call = _history.Enqueue(1, Response(status, null, Problem(code)));
        Assert.Equal((OperationEnd.NotApplied, "fail", rejection), (call.End, call.Type, call.Rejection));
    }

    [Fact]
    public void ARejectionWithALogIndexIsApplied()
    {
        Operation call = _history.Enqueue(1, Response(409, "0:9", Problem("unique_conflict")));
        Assert.Equal(
            (OperationEnd.Applied, ResultCode.UniqueConflict, "fail", 9L),
            (call.End, call.Code, call.Type, call.Index.Value)
        );
        call = _history.Read(1, Response(404, "0:10", Problem("job_not_found")));
        Assert.Equal((OperationEnd.Applied, ResultCode.JobNotFound), (call.End, call.Code));
    }

    [Fact]
    public void AnIndefiniteResponseLeavesTheOutcomeUnknown()
    {
        foreach (
            RecordedResponse response in (RecordedResponse[])
                [
                    RecordedResponse.None,
                    Response(504, null, Problem("outcome_unknown")),
                    Response(500, null, Problem("internal")),
                    Response(502, null, "<html>"),
                    Response(503, null, "<html>"),
                    Response(503, null, """{"message":"a proxy's"}"""),
                    Response(503, null, "[]"),
                    Response(504, "0:3", Problem("outcome_unknown")),
                ]
        )
        {
            Operation call = _history.Enqueue(1, response);
            Assert.Equal((OperationEnd.Info, "info"), (call.End, call.Type));
        }
    }

    [Fact]
    public void ALeaseRecordsItsGrants()
    {
        Operation call = _history.Leased(3, 20, 4);
        Grant grant = Assert.Single(call.Grants);
        Assert.Equal((Job(3), 4UL, "q", "\"p3\"", 10_000L), (grant.Job, grant.Fence, grant.Queue, grant.Payload, grant.LeaseMs));
        Assert.Equal(10_500, grant.ExpiresAtMs - grant.RunAtMs);
        Operation nothing = _history.Lease(Response(200, "0:21", """{"jobs":[]}"""));
        Assert.Equal((OperationEnd.Applied, ResultCode.Empty, "ok"), (nothing.End, nothing.Code, nothing.Type));
        Assert.Equal(OperationEnd.Info, _history.Lease(Response(200, null, """{"jobs":[]}""")).End);
    }

    [Theory]
    [InlineData("ok", OperationEnd.Applied, LeaseVerbStatus.Ok)]
    [InlineData("lease_lost", OperationEnd.Applied, LeaseVerbStatus.LeaseLost)]
    [InlineData("not_applied", OperationEnd.NotApplied, LeaseVerbStatus.Ok)]
    [InlineData("unknown", OperationEnd.Info, LeaseVerbStatus.Ok)]
    [InlineData("invalid", OperationEnd.NotApplied, LeaseVerbStatus.Ok)]
    public void EachTokenStatusMapsToAnOutcome(string status, OperationEnd end, LeaseVerbStatus expected)
    {
        Operation call = _history.OnLease(
            OperationKind.Ack,
            1,
            2,
            Response(200, "0:5", $$"""{"results":[{"token":"t","status":"{{status}}"}]}""")
        );
        Assert.Equal((end, expected), (call.End, call.Status));
    }

    [Fact]
    public void AnExtendRecordsTheNewExpiry()
    {
        Operation call = _history.OnLease(
            OperationKind.Extend,
            1,
            2,
            Response(
                200,
                "0:5",
                """{"results":[{"token":"t","status":"ok","expiresAt":"1970-01-01T00:00:02.345Z","remainingMs":5}]}"""
            )
        );
        Assert.Equal(2_345, call.ExpiresAtMs);
    }

    [Fact]
    public void AReadRecordsTheJob()
    {
        Operation call = _history.Read(
            3,
            Response(200, "0:30", Text(Job(3), "dead", 3, 8, ",\"reason\":\"attempts\",\"finishedAt\":\"2026-01-01T00:00:01Z\""))
        );
        JobSnapshot found = call.Found!;
        Assert.Equal(
            (JobState.Dead, JobReason.Attempts, 8L, "\"p3\""),
            (found.State, found.Reason, found.Version, found.Payload)
        );
        Assert.Equal(1_000, found.FinishedAtMs - found.RunAtMs);
    }
}
