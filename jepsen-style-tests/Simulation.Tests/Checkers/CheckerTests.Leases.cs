using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>
/// Tests for two checked properties: a job has at most one lease at a time, with increasing fencing tokens (P2), and an ack is
/// final (P3).
/// </summary>
public sealed partial class CheckerTests
{
    [Fact]
    public void P2FencesIncreaseAlongTheLog()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.Lease(2, (70, 80), 10, fence: 1);
        Fails("P2", "does not rise", FenceChecker.Check, history);
    }

    [Fact]
    public void P2NoCallTakesEffectWithAStaleFence()
    {
        foreach (OperationKind kind in new[] { OperationKind.Ack, OperationKind.Nack, OperationKind.Extend })
        {
            HistoryBuilder history = TwoLeases(secondAtMs: 400);
            history.OnLease(kind, 2, (410, 420), 12, fence: 2, delayMs: 10);
            Fails("P2", "took effect after", FenceChecker.Check, history);
        }

        HistoryBuilder lost = TwoLeases(secondAtMs: 400);
        lost.Ack(2, (410, 420), 12, fence: 2, status: LeaseVerbStatus.LeaseLost);
        FenceChecker.Check(lost.Record());
    }

    [Fact]
    public void P2ALeaseLastsAtLeastNineTenthsOfItsDuration()
    {
        FenceChecker.Check(TwoLeases(secondAtMs: 160).Record());
        Fails("P2", "too early", FenceChecker.Check, TwoLeases(secondAtMs: 120));
    }

    [Fact]
    public void P2EitherOfTwoExtendsInOneEntryMayBeTheLast() =>
        FenceChecker.Check(
            TwoLeases(secondAtMs: 300, beforeSecond: history =>
                {
                    history.OnLease(OperationKind.Extend, 2, (86, 88), 10, 2, delayMs: 5);
                    history.OnLease(OperationKind.Extend, 2, (90, 95), 10, 2, delayMs: 1_000);
                })
                .Record()
        );

    [Fact]
    public void P2AnExtendedLeaseLastsLongerAndAShortenedOneDoesNot()
    {
        HistoryBuilder longer = TwoLeases(secondAtMs: 300, beforeSecond: history =>
            history.OnLease(OperationKind.Extend, 2, (90, 95), 10, 2, delayMs: 1_000)
        );
        Fails("P2", "too early", FenceChecker.Check, longer);
        FenceChecker.Check(
            TwoLeases(secondAtMs: 120, beforeSecond: history =>
                    history.OnLease(OperationKind.Extend, 2, (90, 95), 10, 2, delayMs: 5)
                )
                .Record()
        );
        // A lease extension request whose outcome is unknown may have shortened the lease, so the early second lease is not a
        // violation.
        FenceChecker.Check(
            TwoLeases(secondAtMs: 120, beforeSecond: history =>
                    history.OnLease(OperationKind.Extend, 2, (90, 95), null, 2, delayMs: 5)
                )
                .Record()
        );
    }

    [Fact]
    public void P2AReturnedJobMayBeLeasedAgainImmediately()
    {
        foreach (OperationKind kind in new[] { OperationKind.Nack, OperationKind.Release, OperationKind.Reschedule })
        {
            FenceChecker.Check(
                TwoLeases(secondAtMs: 110, beforeSecond: history => history.OnLease(kind, 2, (90, 95), 10, 2)).Record()
            );
            FenceChecker.Check(
                TwoLeases(secondAtMs: 110, beforeSecond: history => history.OnLease(kind, 2, (90, 95), null, 2)).Record()
            );
        }

        HistoryBuilder rejected = TwoLeases(secondAtMs: 110, beforeSecond: history =>
            history.OnLease(OperationKind.Nack, 2, (90, 95), 10, 2, LeaseVerbStatus.LeaseLost)
        );
        Fails("P2", "too early", FenceChecker.Check, rejected);
    }

    [Fact]
    public void P2AnExpiredLeaseIsFollowedByTheBackoff()
    {
        // The second lease may start only after the 100 ms lease and the 5 s backoff. The checker requires just 90% of that time,
        // because the cluster's clock may run faster than the test's.
        Fails("P2", "too early", FenceChecker.Check, TwoLeases(secondAtMs: 4_600, backsOff: true));
        FenceChecker.Check(TwoLeases(secondAtMs: 4_700, backsOff: true).Record());
        HistoryBuilder replaced = TwoLeases(
            secondAtMs: 300,
            beforeSecond: history => history.Enqueue(2, (200, 210), 10, unique: "u", created: false).Jobs[0].Replaced = true,
            backsOff: true
        );
        FenceChecker.Check(replaced.Record());
    }

    [Fact]
    public void P2AnOldLeaseHasNoEffectAfterTheJobWasReplaced()
    {
        foreach ((int ackAt, bool holds) in new[] { (9, true), (11, false) })
        {
            HistoryBuilder history = new();
            history.Enqueue(2, (50, 60), 7, unique: "u");
            history.Lease(2, (70, 80), 8, 2);
            history.Enqueue(2, (300, 310), 10, payload: "other", unique: "u", created: false).Jobs[0].Replaced = true;
            history.Ack(2, (250, 350), ackAt, 2);
            if (holds)
                FenceChecker.Check(history.Record());
            else
                Fails("P2", "took effect after", FenceChecker.Check, history);
        }
    }

    [Fact]
    public void P3NothingFollowsAnAck()
    {
        HistoryBuilder granted = FullLifecycle();
        granted.Lease(1, (400, 410), 20, 9);
        Fails("P3", "after", AckFinalChecker.Check, granted);
        HistoryBuilder seen = FullLifecycle();
        seen.Read(1, (400, 410), 20, JobState.Ready, 5);
        Fails("P3", "sees Ready", AckFinalChecker.Check, seen);
        HistoryBuilder nacked = FullLifecycle();
        nacked.OnLease(OperationKind.Nack, 1, (400, 410), 20, 1);
        Fails("P3", "took effect", AckFinalChecker.Check, nacked);
        HistoryBuilder stored = FullLifecycle();
        stored.Final(2, (1, JobState.Ready, "p1"));
        Fails("P3", "is Ready on node 2", AckFinalChecker.Check, stored);
        HistoryBuilder again = FullLifecycle();
        again.Ack(1, (400, 410), 20, 1);
        AckFinalChecker.Check(again.Record());
    }
}
