using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;
using static RaftQueue.Checkers.Tests.HistoryBuilder;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests for resume states, external jobs and waits. Each call has its own log entry and follows the previous one.
/// </summary>
public sealed class LongJobCheckerTests
{
    private const string ChildPayload = "\"child\"";

    private readonly HistoryBuilder _history = new();

    private int Index => _history.Calls.Count + 1;

    private (int From, int To) Ms => (10 * Index, (10 * Index) + 1);

    [Theory]
    [InlineData(1L, LeaseVerbStatus.Ok, "first")]
    [InlineData(2L, LeaseVerbStatus.Ok, "second")]
    [InlineData(null, LeaseVerbStatus.Ok, "second")]
    [InlineData(3L, LeaseVerbStatus.LeaseLost, "first")]
    public void P20ALeaseReturnsTheNewestAcceptedState(long? sequence, LeaseVerbStatus status, string newest)
    {
        Lease(job: 1, fence: 1);
        Call(OperationKind.Extend, job: 1, fence: 1, new RequestedResume("first", 2));
        Call(OperationKind.Nack, job: 1, fence: 1, new RequestedResume("second", sequence)).Status = status;
        AssertNextLeaseReturns(newest);
    }

    [Fact]
    public void P20EachLeaseHasItsOwnSequenceAndARepeatedReleaseWritesNothing()
    {
        Lease(job: 1, fence: 1);
        Call(OperationKind.Release, job: 1, fence: 1, new RequestedResume("first", 9));
        Lease(job: 1, fence: 2, state: "first");
        Call(OperationKind.Release, job: 1, fence: 2, new RequestedResume("second", 0));
        Call(OperationKind.Release, job: 1, fence: 2, new RequestedResume("first", 1));
        AssertNextLeaseReturns("second");
    }

    [Theory]
    [InlineData(OperationKind.Ack, null)]
    [InlineData(OperationKind.Reschedule, null)]
    [InlineData(OperationKind.Nack, "first")]
    [InlineData(OperationKind.Cancel, "first")]
    public void P20OnlyASuccessfulRunClearsTheState(OperationKind end, string? newest)
    {
        Lease(job: 1, fence: 1);
        Call(OperationKind.Extend, job: 1, fence: 1, new RequestedResume("first"));
        Call(end, job: 1, fence: 1);
        Call(OperationKind.Retry, job: 1);
        AssertNextLeaseReturns(newest);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "first")]
    public void P20AReplacementClearsTheStateUnlessItIsAReplay(bool replayed, string? newest)
    {
        Lease(job: 1, fence: 1);
        Call(OperationKind.Release, job: 1, fence: 1, new RequestedResume("first"));
        _history.Enqueue(1, Ms, Index, created: false, replayed: replayed).Jobs[0].Replaced = true;
        AssertNextLeaseReturns(newest);
    }

    [Fact]
    public void P20ARetryCanReplaceTheState()
    {
        Lease(job: 1, fence: 1);
        Call(OperationKind.Nack, job: 1, fence: 1, new RequestedResume("first", 9));
        Call(OperationKind.Retry, job: 1, resume: new RequestedResume("second"));
        AssertNextLeaseReturns("second");
    }

    [Fact]
    public void P20ACopyKeepsTheState()
    {
        Lease(job: 2, fence: 1);
        Call(OperationKind.Nack, job: 2, fence: 1, new RequestedResume("first"));
        _history.Created.Add(new CreatedJob(Job(1), Origin: Job(2)));
        AssertNextLeaseReturns("first");
    }

    [Theory]
    [InlineData(1, "is an external job")]
    [InlineData(2, "is an external job")]
    [InlineData(3, null)]
    public void P21NeitherAnExternalJobNorItsCopyIsLeased(int leased, string? finding)
    {
        _history.Enqueue(1, Ms, Index, external: true);
        _history.Created.Add(new CreatedJob(Job(2), Origin: Job(1)));
        Lease(leased, fence: 1);
        Expect(ExternalChecker.Check, finding);
    }

    [Theory]
    [InlineData("yes", ResultCode.Ok, false, null)]
    [InlineData("yes", ResultCode.WrongState, false, "but was rejected")]
    [InlineData("no", ResultCode.WrongState, false, null)]
    [InlineData("no", ResultCode.Ok, false, "both were accepted")]
    [InlineData("no", ResultCode.Ok, true, null)]
    public void P21AnOutcomeIsFinalUntilARetry(string second, ResultCode code, bool isRetried, string? finding)
    {
        _history.Enqueue(1, Ms, Index, external: true);
        Call(OperationKind.Complete, job: 1, result: "yes");
        if (isRetried)
            Call(OperationKind.Retry, job: 1);
        Call(OperationKind.Complete, job: 1, result: second).Code = code;
        Expect(ExternalChecker.Check, finding);
    }

    [Theory]
    [InlineData(true, JobState.Succeeded, null)]
    [InlineData(true, JobState.Blocked, "sees")]
    [InlineData(false, JobState.Succeeded, "not external")]
    public void P21AReadShowsTheCompletionOfAnExternalJob(bool external, JobState seen, string? finding)
    {
        _history.Enqueue(1, Ms, Index, external: external);
        Call(OperationKind.Complete, job: 1);
        _history.Read(1, Ms, Index, seen, version: 2);
        Expect(ExternalChecker.Check, finding);
    }

    [Theory]
    [InlineData(1, LeaseVerbStatus.Ok, null)]
    [InlineData(0, LeaseVerbStatus.Ok, "created 0 times")]
    [InlineData(2, LeaseVerbStatus.Ok, "created 2 times")]
    [InlineData(1, LeaseVerbStatus.LeaseLost, "had no effect")]
    public void P22AChildIsCreatedOnceIfTheReleaseTakesEffect(int created, LeaseVerbStatus status, string? finding)
    {
        WaitForChild(created).Status = status;
        _history.Final(1);
        Expect(WaitChecker.Check, finding);
    }

    [Theory]
    [InlineData(1, 2, JobState.Succeeded, "sum", null)]
    [InlineData(2, 2, JobState.Succeeded, "sum", "followed by attempt 2")]
    [InlineData(1, 3, JobState.Succeeded, "sum", "in the place of")]
    [InlineData(1, 2, JobState.Succeeded, null, "no call reported that result")]
    [InlineData(1, 2, JobState.Ready, null, "does not end the wait")]
    public void P22TheJobContinuesItsAttemptWithTheResult(
        int attempt,
        int listed,
        JobState state,
        string? result,
        string? finding
    )
    {
        WaitForChild();
        Lease(job: 2, fence: 2);
        Call(OperationKind.Ack, job: 2, fence: 2, result: "sum");
        Operation lease = _history.Lease(1, Ms, Index, fence: 3, attempt: attempt);
        lease.Grants = [lease.Grants[0] with { Dependencies = [new SeenDependency(Job(listed), state, result)] }];
        Expect(WaitChecker.Check, finding);
    }

    [Theory]
    [InlineData(OperationKind.Ack, "sum", null)]
    [InlineData(OperationKind.Ack, null, "no call reported that result")]
    [InlineData(OperationKind.Ack, "other", "no call reported that result")]
    [InlineData(OperationKind.Extend, null, "no call reported that result")]
    public void P22ADuplicateThatWasNotDeletedHasItsResult(OperationKind onHolder, string? result, string? finding)
    {
        Lease(job: 2, fence: 7);
        Call(onHolder, job: 2, fence: 7, result: "sum");
        WaitForChild(created: 0);
        Operation lease = _history.Lease(1, Ms, Index, fence: 8);
        lease.Grants = [lease.Grants[0] with { Dependencies = [new SeenDependency(Job(2), JobState.Succeeded, result)] }];
        Expect(WaitChecker.Check, finding);
    }

    [Theory]
    [InlineData(OperationKind.Ack, null)]
    [InlineData(OperationKind.Extend, "had not succeeded")]
    public void P15AJobContinuesOnlyAfterItsChild(OperationKind onChild, string? finding)
    {
        WaitForChild();
        Lease(job: 2, fence: 2);
        Call(onChild, job: 2, fence: 2);
        Lease(job: 1, fence: 3);
        Expect(DependencyChecker.Check, finding);
    }

    [Theory]
    [InlineData(JobState.Leased, null)]
    [InlineData(JobState.Succeeded, "still waits")]
    public void P15AWaitEndsWithItsChild(JobState child, string? finding)
    {
        WaitForChild();
        _history.Final(1, (1, JobState.Blocked, "p1"), (2, child, ChildPayload));
        Expect(DependencyChecker.Check, finding);
    }

    [Theory]
    [InlineData("other", null)]
    [InlineData("g", "was in progress")]
    public void P7AJobThatWaitsKeepsItsSlot(string group, string? finding)
    {
        _history.Enqueue(1, Ms, Index, group: "g");
        _history.Enqueue(5, Ms, Index, group: group);
        WaitForChild();
        Lease(job: 5, fence: 2);
        Call(OperationKind.Ack, job: 5, fence: 2);
        Lease(job: 1, fence: 3);
        Expect(GroupChecker.Check, finding);
    }

    /// <summary>Leases job 1 and releases it to wait for a child, which the log creates as job 2.</summary>
    private Operation WaitForChild(int created = 1)
    {
        Lease(job: 1, fence: 1);
        _history.Created.AddRange(Enumerable.Range(2, created).Select(job => new CreatedJob(Job(job), Job(1), ChildPayload)));
        return Call(OperationKind.Release, job: 1, fence: 1, waits: true);
    }

    private Operation Lease(int job, int fence, string? state = null)
    {
        Operation lease = _history.Lease(job, Ms, Index, fence);
        lease.Grants = [lease.Grants[0] with { ResumeState = state }];
        return lease;
    }

    private Operation Call(
        OperationKind kind,
        int job,
        ulong fence = 0,
        RequestedResume? resume = null,
        string? result = null,
        bool waits = false
    ) =>
        _history.Add(
            new Operation
            {
                Id = Index,
                Kind = kind,
                Shard = default,
                InvokedNs = Ms.From * 1_000_000L,
                ReturnedNs = Ms.To * 1_000_000L,
                Job = Job(job),
                Fence = fence,
                Resume = resume,
                Result = result,
                FollowUps = waits ? [new ModelFollowUp("q", new PlainJob { Payload = ChildPayload })] : [],
                DependsOn = waits ? [new Dependency { EarlierJob = 0 }] : [],
            },
            Index
        );

    private void AssertNextLeaseReturns(string? newest)
    {
        Operation lease = Lease(job: 1, fence: 9);
        foreach (string? returned in (string?[])[null, "first", "second"])
        {
            lease.Grants = [lease.Grants[0] with { ResumeState = returned }];
            Expect(ResumeChecker.Check, returned == newest ? null : "but the newest is");
        }
    }

    /// <summary>Requires that the checker reports the finding, or accepts the history if the finding is null.</summary>
    private void Expect(Action<RunRecord> check, string? finding)
    {
        if (finding is null)
            check(_history.Record());
        else
            Assert.Contains(
                finding,
                Assert.Throws<PropertyViolatedException>(() => check(_history.Record())).Message,
                StringComparison.Ordinal
            );
    }
}
