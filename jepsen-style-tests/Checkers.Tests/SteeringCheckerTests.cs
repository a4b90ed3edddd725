using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>Tests how the checkers account for manual retries and bulk changes when no log is available.</summary>
public sealed class SteeringCheckerTests
{
    [Fact]
    public void P1OnlyWhoAskedForItCancelsAJob()
    {
        foreach ((BulkAction action, string? queue, int index, bool holds) in new[]
        {
            (BulkAction.Cancel, "q", 9, true),
            (BulkAction.Cancel, null, 9, true),
            (BulkAction.Cancel, "other", 9, false),
            (BulkAction.Cancel, "q", 7, false),
            (BulkAction.Delete, "q", 9, false),
        })
        {
            Made made = new();
            made.Enqueue(2, (50, 60), 8);
            Bulk(made, action, 70, index, queue);
            made.Final(1, (2, JobState.Cancelled, "p2"));
            Judge(holds, "P1", "no client requested it", LossChecker.Check, made);
        }
    }

    [Fact]
    public void P2ATokenIsGoodForARepeatOnlyOnceTheJobWasRetriedByHand()
    {
        foreach ((OperationKind ending, OperationKind late, bool holds) in new[]
        {
            (OperationKind.Ack, OperationKind.Ack, true),
            (OperationKind.Ack, OperationKind.Release, false),
            (OperationKind.Read, OperationKind.Ack, false),
        })
        {
            Made made = new();
            made.Enqueue(2, (50, 60), 8);
            made.Lease(2, (62, 65), 9, 2);
            if (ending == OperationKind.Ack) made.Ack(2, (70, 80), 10, 2);
            Retry(made, 90, 11);
            made.OnLease(late, 2, (100, 110), 12, 2);
            Judge(holds, "P2", "took effect after", FenceChecker.Check, made);
        }
    }

    [Fact]
    public void P3AnAckIsFinalUntilARetryByHand()
    {
        Made retried = Acked();
        Retry(retried, 90, 11);
        retried.Lease(2, (100, 110), 12, 3);
        retried.Ack(2, (120, 130), 13, 3);
        retried.Final(1, (2, JobState.Succeeded, "p2"));
        AckFinalChecker.Check(retried.Record());

        retried.Lease(2, (140, 150), 14, 4);
        Judge(false, "P3", "after", AckFinalChecker.Check, retried);

        Made tooSoon = Acked();
        tooSoon.Lease(2, (85, 110), 11, 3);
        Retry(tooSoon, 90, 12);
        Judge(false, "P3", "after", AckFinalChecker.Check, tooSoon);

        Made many = Acked();
        Bulk(many, BulkAction.Retry, 90, 11);
        many.Lease(2, (100, 110), 12, 3);
        Judge(false, "P3", "after", AckFinalChecker.Check, many);
    }

    [Fact]
    public void P3TheSameAckAfterARetryFinishesNothing()
    {
        Made made = Acked();
        Retry(made, 90, 11);
        made.Ack(2, (100, 110), 12, 2);
        made.Lease(2, (120, 130), 13, 3);
        AckFinalChecker.Check(made.Record());
    }

    [Fact]
    public void P4ABulkCancelMayEndAHold()
    {
        foreach ((BulkAction action, bool holds) in new[] { (BulkAction.Cancel, true), (BulkAction.Retry, false) })
        {
            Made made = new();
            made.Enqueue(2, (50, 60), 8, unique: "k");
            Bulk(made, action, 70, 9);
            made.Enqueue(3, (200, 210), 20, unique: "k");
            Judge(holds, "P4", "holds the key", UniqueChecker.Check, made);
        }
    }

    [Fact]
    public void P8EachKindOfRetryHasItsStates()
    {
        foreach ((JobState end, bool byHand, int index, bool holds) in new[]
        {
            (JobState.Succeeded, true, 10, true),
            (JobState.Succeeded, false, 10, false),
            (JobState.Cancelled, false, 10, true),
            (JobState.Dead, false, 10, true),
            (JobState.Dead, true, 10, true),
            (JobState.Dead, true, 12, false),
        })
        {
            Made made = new();
            made.Enqueue(2, (50, 60), 8);
            made.Read(2, (70, 80), 9, end, 3);
            if (byHand) Retry(made, 90, index);
            else Bulk(made, BulkAction.Retry, 90, index);
            made.Read(2, (100, 110), 11, JobState.Ready, 4);
            Judge(holds, "P8", "became Ready", MonotoneChecker.Check, made);
        }
    }

    [Fact]
    public void ABulkChangeIsReadBackFromAHistory()
    {
        Made made = new();
        Bulk(made, BulkAction.Retry, 90, 11);
        var text = new StringWriter();
        HistoryFile.Write(text, made.Calls);
        Operation read = HistoryFile.Read(new StringReader(text.ToString())).Operations[0];
        Assert.Equal(BulkAction.Retry, read.Action);
        Assert.Equal(made.Calls[0].Filter!.ToString(), read.Filter!.ToString());
    }

    private static Made Acked()
    {
        Made made = new();
        made.Enqueue(2, (50, 60), 8);
        made.Lease(2, (62, 65), 9, 2);
        made.Ack(2, (70, 80), 10, 2);
        return made;
    }

    private static void Retry(Made made, int atMs, int index) => made.Add(Call(made, OperationKind.Retry, atMs, Made.Job(2)), index);

    private static void Bulk(Made made, BulkAction action, int atMs, int index, string? queue = "q") =>
        made.Add(Call(made, OperationKind.Bulk, atMs, null, action, new ModelFilter { Queue = queue, States = [JobState.Ready, JobState.Dead], Tags = ["t"] }), index);

    private static Operation Call(Made made, OperationKind kind, int atMs, JobId? job, BulkAction action = default, ModelFilter? filter = null) => new()
    {
        Id = made.Calls.Count + 1,
        Kind = kind,
        Shard = default,
        InvokedNs = (atMs * 1_000_000L) + 1,
        ReturnedNs = ((atMs + 5) * 1_000_000L) + 1,
        Job = job,
        Action = action,
        Filter = filter,
    };

    private static void Judge(bool holds, string property, string says, Action<RunRecord> check, Made made)
    {
        if (holds)
        {
            check(made.Record());
            return;
        }

        var violated = Assert.Throws<PropertyViolatedException>(() => check(made.Record()));
        Assert.Equal(property, violated.Property);
        Assert.Contains(says, violated.Message, StringComparison.Ordinal);
    }
}
