using System.Text.Json;
using RaftQueue.Nemesis;

namespace RaftQueue.Failover.Tests;

/// <summary>
/// Tests that each checker of the failover suite accepts what the guides allow, and reports what they rule out.
/// </summary>
public sealed partial class PromiseTests
{
    private readonly CallerLog _callers = new();
    private readonly List<string> _events = [];
    private readonly Dictionary<string, StoredJob> _stored = new(StringComparer.Ordinal);
    private readonly List<InjectedFault> _faults = [];
    private long _nowMs = 1_000;

    [Fact]
    public void AConfirmedJobMustExist()
    {
        Enqueue("a");
        Succeed("a", fence: 1);
        Expect(null);
        _stored.Clear();
        Expect("A confirmed job is not lost");
    }

    [Fact]
    public void AWriteMustNotBeConfirmedWithoutAMajority()
    {
        Inject(FaultKind.Kill, start: 1, end: 3, nodes: [2, 3]);
        _callers.Calls.Enqueue(new Call("enqueue", Sent: 2, Received: 3.1, Jobs: 1));
        Expect(null);
        _callers.Calls.Enqueue(new Call("enqueue", Sent: 2, Received: 2.1, Jobs: 1));
        Expect("A write is confirmed only");
    }

    [Fact]
    public void ASuccessMustFollowTheEndOfItsHandler()
    {
        Enqueue("a");
        Read("a", "succeeded");
        Succeed("a", fence: 1);
        Expect("A job succeeds only");
    }

    [Theory]
    [InlineData(1_000, null)]
    [InlineData(40, "A job that has succeeded did all")]
    public void OnlyARunThatSentEveryMailMaySucceed(int sentByAckedRun, string? broken)
    {
        Enqueue("a", mails: 1_000);
        foreach ((int fence, int sent) in new[] { 10, sentByAckedRun }.Index())
        {
            Emit("started", "a", fence);
            Emit("sent", "a", fence, sent);
            End("a", fence);
        }

        Expect(broken);
    }

    [Theory]
    [InlineData("ordered", 1, 50, null)]
    [InlineData("ordered", 0, 50, "A race between steps")]
    [InlineData("ordered", 0, Customer.SlowSupplierMs, null)] // The worker was frozen before the race.
    [InlineData("chose", 0, 50, null)] // The first run ended before its order was stored.
    public void AReplayChoosesTheSupplierOfAStoredOrder(string lastEvent, int laterWinner, int delayMs, string? broken)
    {
        Emit("started", "a", fence: 1);
        Emit(lastEvent, "a", fence: 1, value: 1);
        Emit("started", "a", fence: 2);
        _nowMs += delayMs;
        Emit("racing", "a", fence: 2);
        Emit("chose", "a", fence: 2, laterWinner);
        Expect(broken);
    }

    [Fact]
    public void OnlyAnEarlierLeaseMayStartAfterAnAck()
    {
        Enqueue("a");
        Succeed("a", fence: 2);
        Emit("started", "a", fence: 1);
        Expect(null);
        Emit("started", "a", fence: 3);
        Expect("An acknowledged job");
    }

    [Fact]
    public void AJobMustNotRunUnderASecondId()
    {
        Enqueue("a");
        Succeed("a", fence: 1);
        Succeed("a#2", fence: 2);
        Expect("A request that is retried");
    }

    [Fact]
    public void AKeyIsFreeOnlyAfterItsHolderHasFinished()
    {
        Enqueue("a", "exports");
        Succeed("a", fence: 1);
        Enqueue("a#2", "exports");
        Enqueue("a#3", "exports");
        Succeed("a#2", fence: 2);
        _stored["a#3"] = new StoredJob("a#3", "ready", Result: null);
        Expect("While a job holds");
    }

    [Fact]
    public void AScheduledJobMustWait()
    {
        Enqueue("a", delayMs: 100);
        Succeed("a", fence: 1);
        Expect("No job is delivered early");
    }

    [Theory]
    [InlineData("a1 b2 a3+ b4+", true)] // A crash repeats the batch.
    [InlineData("a1+ b2 b3+", true)] // A crash repeats the batch's end.
    [InlineData("a2+ b3+ a1", true)] // A frozen worker continues with an old fence.
    [InlineData("b1+ a2+", false)]
    [InlineData("a1 b2+ a3+", false)] // The acks were sent backwards.
    [InlineData("a1 a2+ b3+", true, "bookings")]
    [InlineData("a1 b2 a3+ b4+", false, "bookings")]
    public void AGroupMayRepeatJobsButNotReorderThem(string runs, bool isAllowed, string queue = "changes")
    {
        Enqueue("a", queue, group: "g");
        Enqueue("b", queue, group: "g");
        foreach (string run in runs.Split(' '))
            Succeed(run[..1], fence: run[1] - '0', isAcked: run.EndsWith('+'));
        Expect(isAllowed ? null : "A group's jobs");
    }

    [Theory]
    [InlineData("after-a after-b", null)]
    [InlineData("after-b after-a", "The follow-up jobs of an ordered batch")]
    [InlineData("after-a", "A follow-up job is enqueued")]
    [InlineData("after-a after-b after-b#2", "A follow-up job is enqueued")]
    public void EachJobIsForwardedOnceAndInOrder(string followUps, string? broken)
    {
        foreach (string name in (string[])["a", "b"])
        {
            Enqueue(name, group: "g", then: new(Queues.Audit, "g", new Script($"after-{name}")));
            Succeed(name, fence: 1);
        }

        foreach ((int fence, string id) in followUps.Split(' ').Index())
            Succeed(id, fence, parentFence: 1);
        Expect(broken);
    }

    [Theory]
    [InlineData("stepped", 1, null)]
    [InlineData("stepped", 2, "A step does not run again")]
    [InlineData("received", 1, null)]
    [InlineData("received", 2, "A handler receives each message")]
    public void ALaterRunSeesWhatAnEarlierRunHasStored(string name, long value, string? broken)
    {
        Emit("started", "a", fence: 1);
        Emit(name, "a", fence: 1, value: 1);
        Emit("started", "a", fence: 2);
        Emit(name, "a", fence: 2, value);
        Expect(broken);
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(0, "A step does not run again")]
    public void ALaterRunExecutesOnlyNewSteps(int step, string? broken)
    {
        Emit("started", "a", fence: 1);
        Emit("stepped", "a", fence: 1, value: 1);
        Emit("started", "a", fence: 2);
        Emit("executed", "a", fence: 2, step);
        Expect(broken);
    }

    [Theory]
    [InlineData(0, "A limit holds")]
    [InlineData(Queues.LeaseMs, null)]
    public void ALimitHoldsUntilLeasesMayHaveExpired(int pauseMs, string? broken)
    {
        string[] ids = ["a", "b", "c"];
        foreach (string id in ids)
        {
            _nowMs += pauseMs;
            Enqueue(id, Queues.Invoices);
            Emit("started", id, fence: 1);
        }

        foreach (string id in ids)
            End(id, fence: 1);
        Expect(broken);
    }

    [Theory]
    [InlineData(1, null)]
    [InlineData(0, "Callers see the progress")]
    [InlineData(2, "Callers see the progress")]
    public void ProgressWasReportedAndDoesNotGoBack(int secondRead, string? broken)
    {
        Emit("started", "a", fence: 1);
        Emit("reported", "a", fence: 1, value: 0);
        Emit("reported", "a", fence: 1, value: 1);
        Read("a", "leased", new Progress(Fence: 1, Done: 1));
        Read("a", "leased", new Progress(Fence: 1, secondRead));
        Expect(broken);
    }

    [Fact]
    public void AnEditedJobMustRunWithItsNewPayload()
    {
        Enqueue("a");
        _callers.Edits["a"] = new Edit(Revision: 1, _nowMs);
        Succeed("a", fence: 1);
        Expect("A job that an operator edits");
    }

    [Fact]
    public void EveryJobMustEnd()
    {
        Enqueue("a");
        Expect("Every accepted job ends");
    }

    [Theory]
    [InlineData(FaultKind.Kill, 1, 0.5, 0.5, true)]
    [InlineData(FaultKind.Kill, 3, 0.5, 0.5, true)]
    [InlineData(FaultKind.Kill, 2, 2, 0.5, false)]
    [InlineData(FaultKind.Kill, 5, 0.5, 0.5, false)]
    [InlineData(FaultKind.Pause, 3, 3, 3, true)]
    [InlineData(FaultKind.Pause, 7, 3, 3, false)]
    internal void InterruptionsAreBoundedAndSoIsTheirMedian(
        FaultKind kind,
        double first,
        double second,
        double third,
        bool isAllowed
    )
    {
        foreach ((int index, double seconds) in new[] { first, second, third }.Index())
        {
            Inject(kind, start: 10 * index, end: (10 * index) + 8, nodes: [1]);
            _callers.Calls.Enqueue(new Call("get", 10 * index, (10 * index) + seconds, Jobs: 0));
        }

        Expect(isAllowed ? null : "The cluster keeps serving");
    }

    /// <summary>Checks that the first broken promise starts with the text, or that none is broken.</summary>
    private void Expect(string? broken)
    {
        var seen = new Observations(_callers, HandlerRun.Parse(_events), [.. _stored.Values], new FaultTimeline(_faults));
        Guarantee? first = Promise
            .All.Select(promise => promise.Verify(seen).Guarantee)
            .FirstOrDefault(one => one.Finding is not null);
        if (broken is null)
            Assert.Null(first);
        else
            Assert.StartsWith(broken, first?.Text, StringComparison.Ordinal);
    }

    /// <summary>Jobs whose ids differ only after a # have the same name.</summary>
    private static string NameOf(string id) => id.Split('#')[0];

    private void Enqueue(
        string id,
        string queue = "jobs",
        string? group = null,
        int delayMs = 0,
        Script.FollowUp? then = null,
        int mails = 0
    )
    {
        var script = new Script(NameOf(id)) { Then = then, Mails = mails };
        _callers.Jobs.Enqueue(new ConfirmedJob(id, queue, group, script, _nowMs, _nowMs + delayMs, ++_nowMs, Replaces: null));
        _stored[id] = new StoredJob(id, "ready", Result: null);
    }

    private void Succeed(string id, long fence, long parentFence = 0, bool isAcked = true)
    {
        Emit("started", id, fence);
        End(id, fence, parentFence, isAcked);
    }

    private void End(string id, long fence, long parentFence = 0, bool isAcked = true)
    {
        Emit("ended", id, fence);
        if (isAcked)
            _stored[id] = new StoredJob(id, "succeeded", new JobResult(fence, Revision: 0, parentFence));
    }

    private void Emit(string name, string id, long fence, long? value = null) =>
        _events.Add(JsonSerializer.Serialize(new HandlerEvent(name, id, NameOf(id), fence, ++_nowMs, value, Line: 0)));

    private void Read(string id, string state, Progress? progress = null) =>
        _callers.Reads.Enqueue(new JobRead(id, new JobView(state, progress), ++_nowMs));

    private void Inject(FaultKind kind, double start, double end, int[] nodes) =>
        _faults.Add(
            new InjectedFault(new Fault(kind, FaultTarget.Leader), nodes, Nodes: 3, start)
            {
                Injected = start,
                Healing = end,
                End = end,
                HitLeader = nodes.Contains(1),
            }
        );
}
