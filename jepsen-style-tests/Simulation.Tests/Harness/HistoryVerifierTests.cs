using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using static RaftQueue.Harness.Tests.HttpHistoryBuilder;

namespace RaftQueue.Harness.Tests;

/// <summary>
/// Tests that the simulator's checkers find the same violations in a history of real processes as in a simulated history.
/// </summary>
public sealed class HistoryVerifierTests
{
    [Fact]
    public void AFullLifecycleViolatesNothing() => Assert.Empty(FullLifecycle().Violations());

    [Fact]
    public void AnAcceptedJobMissingFromANodeIsReportedAsLost()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueued(2, 9);
        builder.Final(1, (1, "succeeded"), (2, "dead"));
        builder.Final(2, (1, "succeeded"));
        Assert.Contains("P1", builder.Violations());
    }

    [Fact]
    public void AJobWhoseEnqueueWasRejectedMustNotExist()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueue(2, Response(503, null, Problem("no_leader")));
        builder.Leased(2, 9, 8);
        Assert.Contains("P1", builder.Violations());
    }

    [Fact]
    public void AJobWhoseEnqueueGotNoResponseMayOrMayNotExist()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueue(2, RecordedResponse.None);
        Assert.Empty(builder.Violations());
        builder.Leased(2, 9, 8);
        Assert.Empty(builder.Violations());
    }

    [Fact]
    public void ConcurrentLeasesOfOneJobAreDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueued(2, 9);
        builder.Leased(2, 10, 8);
        builder.Leased(2, 11, 9);
        builder.Final(1, (1, "succeeded"), (2, "dead"));
        builder.Final(2, (1, "succeeded"), (2, "dead"));
        Assert.Equal(["P2"], builder.Violations());
    }

    [Fact]
    public void ALeaseOfAFinishedJobIsDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Leased(1, 9, 8);
        Assert.Contains("P3", builder.Violations());
    }

    [Fact]
    public void AReadOlderThanAnEarlierResponseIsDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Read(1, Response(200, "0:2", Text(Job(1), "ready", 1)));
        Assert.Contains("P6", builder.Violations());
    }

    [Theory]
    [InlineData("overloaded")]
    [InlineData("queue_full")]
    [InlineData("too_many_queues")]
    public void CallsThatFinishWorkMustNotBeRejectedForLackOfCapacity(string code)
    {
        foreach (
            OperationKind kind in new[] { OperationKind.Ack, OperationKind.Nack, OperationKind.Extend, OperationKind.Release }
        )
        {
            HttpHistoryBuilder builder = FullLifecycle();
            builder.Enqueue(2, Response(503, null, Problem(code)));
            builder.OnLease(kind, 2, 8, Response(503, null, Problem("no_leader")));
            Assert.Empty(builder.Violations());
            builder.OnLease(kind, 2, 8, Response(503, null, Problem(code)));
            Assert.Equal(["P11"], builder.Violations());
        }
    }

    [Fact]
    public void TwoJobsForOneIdempotencyKeyAreDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueued(2, 9, key: "k");
        builder.Enqueued(3, 10, key: "k");
        builder.Final(1, (1, "succeeded"), (2, "dead"), (3, "dead"));
        builder.Final(2, (1, "succeeded"), (2, "dead"), (3, "dead"));
        Assert.Contains("P9", builder.Violations());
    }

    [Fact]
    public void AnUnfinishedJobAfterTheDrainIsDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        builder.Enqueued(2, 9);
        builder.Final(1, (1, "succeeded"), (2, "ready"));
        builder.Final(2, (1, "succeeded"), (2, "ready"));
        Assert.Equal(["P11"], builder.Violations());
    }

    [Fact]
    public void AGrantMissingFromTheLogIsDetected()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        LogEntry[] entries = [.. Enumerable.Range(1, 7).Select(index => Start(1, index))];
        Dictionary<int, IReadOnlyList<LogEntry>> logs = new() { [1] = entries, [2] = entries };
        IReadOnlyList<(string Property, string? Finding)> findings = HistoryVerifier.Verify(
            new History(builder.Calls),
            new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
            null,
            new ShardLogs(logs)
        );
        Assert.Contains(findings, one =>
            one.Property == "P10" && one.Finding?.Contains("is missing from the log", StringComparison.Ordinal) == true
        );
    }

    [Fact]
    public void AResponseBeyondTheEndOfTheLogIsReportedAsLost()
    {
        HttpHistoryBuilder builder = FullLifecycle();
        Dictionary<int, IReadOnlyList<LogEntry>> logs = new() { [1] = [Start(1, 1)], [2] = [Start(1, 1)] };
        IReadOnlyList<(string Property, string? Finding)> findings = HistoryVerifier.Verify(
            new History(builder.Calls),
            new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
            null,
            new ShardLogs(logs)
        );
        Assert.Contains(findings, one =>
            one.Property == "P1" && one.Finding?.Contains("the log ends at 1", StringComparison.Ordinal) == true
        );
    }

    [Fact]
    public void DivergingLogsAreDetected()
    {
        Assert.Null(CheckLogs([Start(1, 1), Start(2, 2)], [Start(1, 1), Start(2, 2)]));
        Assert.Contains(
            "a different entry 2",
            CheckLogs([Start(1, 1), Start(2, 2)], [Start(1, 1), Start(3, 2)]),
            StringComparison.Ordinal
        );
        Assert.Contains("others 2", CheckLogs([Start(1, 1), Start(2, 2)], [Start(1, 1)]), StringComparison.Ordinal);
    }

    [Fact]
    public void TwoLeadersInATermAndTwoStatesAtAnIndexAreDetected()
    {
        var raft = new RaftChecker();
        ClusterWatcher.Check(raft, Status(1, "leader", 4, 10, "00000000000000aa"));
        ClusterWatcher.Check(raft, Status(2, "follower", 4, 10, "00000000000000aa"));
        ClusterWatcher.Check(raft, Status(2, "leader", 5, 11, "00000000000000bb"));
        Assert.Throws<PropertyViolatedException>(() =>
            ClusterWatcher.Check(raft, Status(2, "leader", 4, 12, "00000000000000cc"))
        );
        Assert.Throws<PropertyViolatedException>(() =>
            ClusterWatcher.Check(raft, Status(3, "follower", 5, 11, "00000000000000ee"))
        );
    }

    private static HttpHistoryBuilder FullLifecycle()
    {
        HttpHistoryBuilder builder = new();
        builder.Enqueued(1, 5);
        builder.Leased(1, 6, 7);
        builder.Acked(1, 7, 7);
        builder.Final(1, (1, "succeeded"));
        builder.Final(2, (1, "succeeded"));
        return builder;
    }

    private static string? CheckLogs(IReadOnlyList<LogEntry> one, IReadOnlyList<LogEntry> other) =>
        HistoryVerifier
            .Verify(
                new History([]),
                new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
                null,
                new ShardLogs(new Dictionary<int, IReadOnlyList<LogEntry>> { [1] = one, [2] = other })
            )[0]
            .Finding;

    private static LogEntry Start(long term, long index) => ShardLogBuilder.TermStart(term, index);

    private static byte[] Status(int node, string role, long term, long index, string hash) =>
        Encoding.UTF8.GetBytes(
            $$"""{ "nodeId": {{node}}, "shards": [ { "id": 0, "role": "{{role}}", "term": {{term}}, "stateHash": { "index": {{index}}, "hash": "{{hash}}" } } ] }"""
        );
}
