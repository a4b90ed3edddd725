using System.Text;
using RaftQueue.Checkers;
using RaftQueue.Consensus;
using RaftQueue.Jobs;
using RaftQueue.Primitives;
using static RaftQueue.Harness.Tests.Told;

namespace RaftQueue.Harness.Tests;

/// <summary>
/// Tests that the simulator's checkers find the same violations in a history of real processes as in a simulated history.
/// </summary>
public sealed class JudgedHistoryTests
{
    [Fact]
    public void AWholeLifeBreaksNothing() => Assert.Empty(WholeLife().Broken());

    [Fact]
    public void AnAcceptedJobThatANodeDoesNotHaveIsLost()
    {
        Told told = WholeLife();
        told.Enqueued(2, 9);
        told.Final(1, (1, "succeeded"), (2, "dead"));
        told.Final(2, (1, "succeeded"));
        Assert.Contains("P1", told.Broken());
    }

    [Fact]
    public void AJobWhoseEnqueueWasRefusedMustNotBe()
    {
        Told told = WholeLife();
        told.Enqueue(2, Answer(503, null, Problem("no_leader")));
        told.Leased(2, 9, 8);
        Assert.Contains("P1", told.Broken());
    }

    [Fact]
    public void AJobWhoseEnqueueWasNotAnsweredMayBeOrNot()
    {
        Told told = WholeLife();
        told.Enqueue(2, HttpAnswer.None);
        Assert.Empty(told.Broken());
        told.Leased(2, 9, 8);
        Assert.Empty(told.Broken());
    }

    [Fact]
    public void TwoLeasesOfAJobAtOnceAreOneTooMany()
    {
        Told told = WholeLife();
        told.Enqueued(2, 9);
        told.Leased(2, 10, 8);
        told.Leased(2, 11, 9);
        told.Final(1, (1, "succeeded"), (2, "dead"));
        told.Final(2, (1, "succeeded"), (2, "dead"));
        Assert.Equal(["P2"], told.Broken());
    }

    [Fact]
    public void AJobThatIsDoneIsNotGivenOut()
    {
        Told told = WholeLife();
        told.Leased(1, 9, 8);
        Assert.Contains("P3", told.Broken());
    }

    [Fact]
    public void AReadThatIsOlderThanWhatWasAnsweredBeforeIsStale()
    {
        Told told = WholeLife();
        told.Read(1, Answer(200, "0:2", Text(Job(1), "ready", 1)));
        Assert.Contains("P6", told.Broken());
    }

    [Theory]
    [InlineData("overloaded")]
    [InlineData("queue_full")]
    [InlineData("too_many_queues")]
    public void WhatFinishesWorkIsNotRefusedForWantOfRoom(string code)
    {
        foreach (OperationKind kind in new[] { OperationKind.Ack, OperationKind.Nack, OperationKind.Extend, OperationKind.Release })
        {
            Told told = WholeLife();
            told.Enqueue(2, Answer(503, null, Problem(code)));
            told.OnLease(kind, 2, 8, Answer(503, null, Problem("no_leader")));
            Assert.Empty(told.Broken());
            told.OnLease(kind, 2, 8, Answer(503, null, Problem(code)));
            Assert.Equal(["P11"], told.Broken());
        }
    }

    [Fact]
    public void AKeyHasOneJob()
    {
        Told told = WholeLife();
        told.Enqueued(2, 9, key: "k");
        told.Enqueued(3, 10, key: "k");
        told.Final(1, (1, "succeeded"), (2, "dead"), (3, "dead"));
        told.Final(2, (1, "succeeded"), (2, "dead"), (3, "dead"));
        Assert.Contains("P9", told.Broken());
    }

    [Fact]
    public void NothingIsLeftAfterTheDrain()
    {
        Told told = WholeLife();
        told.Enqueued(2, 9);
        told.Final(1, (1, "succeeded"), (2, "ready"));
        told.Final(2, (1, "succeeded"), (2, "ready"));
        Assert.Equal(["P11"], told.Broken());
    }

    [Fact]
    public void ALeaseThatTheLogDoesNotHoldWasNeverGranted()
    {
        Told told = WholeLife();
        LogEntry[] entries = [.. Enumerable.Range(1, 7).Select(index => Start(1, index))];
        Dictionary<int, IReadOnlyList<LogEntry>> logs = new() { [1] = entries, [2] = entries };
        IReadOnlyList<(string Property, string? Finding)> judged = JudgedHistory.Judge(
            new History(told.Calls), new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(), null, logs);
        Assert.Contains(judged, one => one.Property == "P10" && one.Finding?.Contains("is missing from the log", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void AnAnswerBehindTheEndOfTheLogIsLost()
    {
        Told told = WholeLife();
        Dictionary<int, IReadOnlyList<LogEntry>> logs = new() { [1] = [Start(1, 1)], [2] = [Start(1, 1)] };
        IReadOnlyList<(string Property, string? Finding)> judged = JudgedHistory.Judge(
            new History(told.Calls), new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(), null, logs);
        Assert.Contains(judged, one => one.Property == "P1" && one.Finding?.Contains("the log ends at 1", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void LogsOfNodesAreTheSame()
    {
        Assert.Null(JudgedLogs([Start(1, 1), Start(2, 2)], [Start(1, 1), Start(2, 2)]));
        Assert.Contains("a different entry 2", JudgedLogs([Start(1, 1), Start(2, 2)], [Start(1, 1), Start(3, 2)]), StringComparison.Ordinal);
        Assert.Contains("others 2", JudgedLogs([Start(1, 1), Start(2, 2)], [Start(1, 1)]), StringComparison.Ordinal);
    }

    [Fact]
    public void TwoLeadersOfATermAndTwoStatesAtAnIndexAreSeen()
    {
        var raft = new RaftChecker();
        ClusterWatcher.Judge(raft, Status(1, "leader", 4, 10, "00000000000000aa"));
        ClusterWatcher.Judge(raft, Status(2, "follower", 4, 10, "00000000000000aa"));
        ClusterWatcher.Judge(raft, Status(2, "leader", 5, 11, "00000000000000bb"));
        Assert.Throws<PropertyViolatedException>(() => ClusterWatcher.Judge(raft, Status(2, "leader", 4, 12, "00000000000000cc")));
        Assert.Throws<PropertyViolatedException>(() => ClusterWatcher.Judge(raft, Status(3, "follower", 5, 11, "00000000000000ee")));
    }

    private static Told WholeLife()
    {
        Told told = new();
        told.Enqueued(1, 5);
        told.Leased(1, 6, 7);
        told.Acked(1, 7, 7);
        told.Final(1, (1, "succeeded"));
        told.Final(2, (1, "succeeded"));
        return told;
    }

    private static string? JudgedLogs(IReadOnlyList<LogEntry> one, IReadOnlyList<LogEntry> other) => JudgedHistory.Judge(
        new History([]),
        new Dictionary<int, IReadOnlyDictionary<JobId, JobSnapshot>>(),
        null,
        new Dictionary<int, IReadOnlyList<LogEntry>> { [1] = one, [2] = other })[0].Finding;

    private static LogEntry Start(long term, long index) => LogEntry.TermStart(default, new Term(term), new LogIndex(index), 1_000 * index);

    private static byte[] Status(int node, string role, long term, long index, string hash) => Encoding.UTF8.GetBytes(
        $$"""{ "nodeId": {{node}}, "shards": [ { "id": 0, "role": "{{role}}", "term": {{term}}, "stateHash": { "index": {{index}}, "hash": "{{hash}}" } } ] }""");
}
