using RaftQueue.Checkers.Model;
using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests how the checkers account for manual retries and bulk changes when they have only the client history and not the Raft
/// log.
/// </summary>
public sealed class RetryAndBulkCheckerTests
{
    [Fact]
    public void P1AJobIsCancelledOnlyOnRequest()
    {
        foreach (
            (BulkAction action, string? queue, int index, bool holds) in new[]
            {
                (BulkAction.Cancel, "q", 9, true),
                (BulkAction.Cancel, null, 9, true),
                (BulkAction.Cancel, "other", 9, false),
                (BulkAction.Cancel, "q", 7, false),
                (BulkAction.Delete, "q", 9, false),
            }
        )
        {
            HistoryBuilder history = new();
            history.Enqueue(2, (50, 60), 8);
            Bulk(history, action, 70, index, queue);
            history.Final(1, (2, JobState.Cancelled, "p2"));
            Expect(holds, "P1", "no client requested it", LossChecker.Check, history);
        }
    }

    [Fact]
    public void P2AfterAManualRetryATokenIsValidOnlyForARepeatedAck()
    {
        foreach (
            (OperationKind ending, OperationKind late, bool holds) in new[]
            {
                (OperationKind.Ack, OperationKind.Ack, true),
                (OperationKind.Ack, OperationKind.Release, false),
                (OperationKind.Read, OperationKind.Ack, false),
            }
        )
        {
            HistoryBuilder history = new();
            history.Enqueue(2, (50, 60), 8);
            history.Lease(2, (62, 65), 9, 2);
            if (ending == OperationKind.Ack)
                history.Ack(2, (70, 80), 10, 2);
            Retry(history, 90, 11);
            history.OnLease(late, 2, (100, 110), 12, 2);
            Expect(holds, "P2", "took effect after", FenceChecker.Check, history);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void P2ARetryInvalidatesALateAckOnlyIfItRestartsTheJob(bool wasBlocked)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Lease(2, (62, 65), 9, 2);
        Operation retry = Call(history, OperationKind.Retry, 90, HistoryBuilder.Job(2));
        retry.IsRetryOfBlockedJob = wasBlocked;
        history.Add(retry, 11);
        history.Ack(2, (100, 110), 12, 2);
        Expect(wasBlocked, "P2", "took effect after", FenceChecker.Check, history);
    }

    [Fact]
    public void P3AnAckIsFinalUntilAManualRetry()
    {
        HistoryBuilder retried = Acked();
        Retry(retried, 90, 11);
        retried.Lease(2, (100, 110), 12, 3);
        retried.Ack(2, (120, 130), 13, 3);
        retried.Final(1, (2, JobState.Succeeded, "p2"));
        AckFinalChecker.Check(retried.Record());

        retried.Lease(2, (140, 150), 14, 4);
        Expect(false, "P3", "after", AckFinalChecker.Check, retried);

        HistoryBuilder tooSoon = Acked();
        tooSoon.Lease(2, (85, 110), 11, 3);
        Retry(tooSoon, 90, 12);
        Expect(false, "P3", "after", AckFinalChecker.Check, tooSoon);

        HistoryBuilder many = Acked();
        Bulk(many, BulkAction.Retry, 90, 11);
        many.Lease(2, (100, 110), 12, 3);
        Expect(false, "P3", "after", AckFinalChecker.Check, many);
    }

    [Fact]
    public void P3TheSameAckAfterARetryFinishesNothing()
    {
        HistoryBuilder history = Acked();
        Retry(history, 90, 11);
        history.Ack(2, (100, 110), 12, 2);
        history.Lease(2, (120, 130), 13, 3);
        AckFinalChecker.Check(history.Record());
    }

    [Fact]
    public void P4ABulkCancelMayReleaseAKey()
    {
        foreach ((BulkAction action, bool holds) in new[] { (BulkAction.Cancel, true), (BulkAction.Retry, false) })
        {
            HistoryBuilder history = new();
            history.Enqueue(2, (50, 60), 8, unique: "k");
            Bulk(history, action, 70, 9);
            history.Enqueue(3, (200, 210), 20, unique: "k");
            Expect(holds, "P4", "holds the key", UniqueChecker.Check, history);
        }
    }

    [Fact]
    public void P8EachKindOfRetryHasItsStates()
    {
        foreach (
            (JobState end, bool isManual, int index, bool holds) in new[]
            {
                (JobState.Succeeded, true, 10, true),
                (JobState.Succeeded, false, 10, false),
                (JobState.Cancelled, false, 10, true),
                (JobState.Dead, false, 10, true),
                (JobState.Dead, true, 10, true),
                (JobState.Dead, true, 12, false),
            }
        )
        {
            HistoryBuilder history = new();
            history.Enqueue(2, (50, 60), 8);
            history.Read(2, (70, 80), 9, end, 3);
            if (isManual)
                Retry(history, 90, index);
            else
                Bulk(history, BulkAction.Retry, 90, index);
            history.Read(2, (100, 110), 11, JobState.Ready, 4);
            Expect(holds, "P8", "became Ready", MonotoneChecker.Check, history);
        }
    }

    [Theory]
    [InlineData(OperationKind.Nack, "q", 11, true)]
    [InlineData(OperationKind.Nack, "other", 11, false)]
    [InlineData(OperationKind.Nack, "q", 13, false)]
    [InlineData(OperationKind.Release, "q", 11, false)]
    [InlineData(OperationKind.Reschedule, "q", 11, false)]
    public void P5RetryNowEndsOnlyABackoff(OperationKind ending, string queue, int index, bool holds)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Lease(2, (70, 80), 9, 2);
        history.OnLease(ending, 2, (90, 95), 10, 2, delayMs: 1_000);
        var filter = new ModelFilter { Queue = queue, Retrying = true };
        history.Add(Call(history, OperationKind.Bulk, 200, null, BulkAction.RetryNow, filter), index);
        history.Lease(2, (200, 210), 12, 3);
        Expect(holds, "P5", "too early", record => EarlyChecker.Check(record), history);
    }

    [Fact]
    public void ABulkChangeIsReadBackFromAHistory()
    {
        HistoryBuilder history = new();
        Bulk(history, BulkAction.Retry, 90, 11);
        var text = new StringWriter();
        HistoryFile.Write(text, history.Calls);
        Operation read = HistoryFile.Read(new StringReader(text.ToString())).Operations[0];
        Assert.Equal(BulkAction.Retry, read.Action);
        Assert.Equal(history.Calls[0].Filter!.ToString(), read.Filter!.ToString());
    }

    private static HistoryBuilder Acked()
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Lease(2, (62, 65), 9, 2);
        history.Ack(2, (70, 80), 10, 2);
        return history;
    }

    private static void Retry(HistoryBuilder history, int atMs, int index) =>
        history.Add(Call(history, OperationKind.Retry, atMs, HistoryBuilder.Job(2)), index);

    private static void Bulk(HistoryBuilder history, BulkAction action, int atMs, int index, string? queue = "q") =>
        history.Add(
            Call(
                history,
                OperationKind.Bulk,
                atMs,
                null,
                action,
                new ModelFilter
                {
                    Queue = queue,
                    States = [JobState.Ready, JobState.Dead],
                    Tags = ["t"],
                }
            ),
            index
        );

    private static Operation Call(
        HistoryBuilder history,
        OperationKind kind,
        int atMs,
        JobId? job,
        BulkAction action = default,
        ModelFilter? filter = null
    ) =>
        new()
        {
            Id = history.Calls.Count + 1,
            Kind = kind,
            Shard = default,
            InvokedNs = (atMs * 1_000_000L) + 1,
            ReturnedNs = ((atMs + 5) * 1_000_000L) + 1,
            Job = job,
            Action = action,
            Filter = filter,
        };

    private static void Expect(bool holds, string property, string finding, Action<RunRecord> check, HistoryBuilder history)
    {
        if (holds)
        {
            check(history.Record());
            return;
        }

        var violated = Assert.Throws<PropertyViolatedException>(() => check(history.Record()));
        Assert.Equal(property, violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
