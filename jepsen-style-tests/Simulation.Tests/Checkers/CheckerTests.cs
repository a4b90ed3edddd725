using RaftQueue.Jobs;

namespace RaftQueue.Checkers.Tests;

/// <summary>Verifies on handwritten histories that each checker accepts valid histories and reports violations.</summary>
public sealed partial class CheckerTests
{
    [Fact]
    public void AJobThatWasEnqueuedLeasedAndFinishedViolatesNothing()
    {
        HistoryBuilder history = FullLifecycle();
        Verdicts.Require(history.Record(healedMs: 0, recoveryMs: 1_000));
        Assert.All(Verdicts.Of(history.Record()), verdict => Assert.Null(verdict.Finding));
    }

    [Fact]
    public void P1AJobThatWasAcknowledgedAndIsOnNoNodeIsLost()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.Final(2, (1, JobState.Succeeded, "p1"));
        Fails("P1", "node 1 lost", LossChecker.Check, history);
    }

    [Fact]
    public void P1OneNodeIsEnoughToLoseAJob()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.Final(1, (1, JobState.Succeeded, "p1"), (2, JobState.Dead, "p2"));
        Fails("P1", "node 2 lost", LossChecker.Check, history);
    }

    [Fact]
    public void P1AJobWhoseAckHasAnUnknownOutcomeMayBeGone()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.Ack(2, (70, 80), null, 7);
        LossChecker.Check(history.Record());
    }

    [Fact]
    public void P1AJobThatNoClientEnqueuedIsAViolation()
    {
        HistoryBuilder history = FullLifecycle();
        history.Final(2, (1, JobState.Succeeded, "p1"), (5, JobState.Dead, "ghost"));
        Fails("P1", "no client requested", LossChecker.Check, history);
        history = FullLifecycle();
        history.Lease(3, (90, 95), 12, 5, payload: "ghost");
        Fails("P1", "no client requested", LossChecker.Check, history);
    }

    [Fact]
    public void P1ARejectedEnqueueNeverTakesEffect()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), null).End = OperationEnd.NotApplied;
        history.Final(2, (1, JobState.Succeeded, "p1"), (2, JobState.Dead, "p2"));
        Fails("P1", "although the request was rejected", LossChecker.Check, history);
        history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9).Code = ResultCode.UniqueConflict;
        history.Final(2, (1, JobState.Succeeded, "p1"), (2, JobState.Dead, "p2"));
        Fails("P1", "although the request was rejected", LossChecker.Check, history);
    }

    [Fact]
    public void P1APayloadChangesOnlyOnRequest()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.OnLease(OperationKind.Reschedule, 2, (70, 80), 10, 4, newPayload: "new");
        history.Final(1, (1, JobState.Succeeded, "p1"), (2, JobState.Dead, "new"));
        history.Final(2, (1, JobState.Succeeded, "p1"), (2, JobState.Dead, "new"));
        LossChecker.Check(history.Record());
        history.Final(2, (1, JobState.Succeeded, "new"), (2, JobState.Dead, "new"));
        Fails("P1", "has the wrong payload new", LossChecker.Check, history);
    }

    [Fact]
    public void P1SucceededAndCancelledComeFromAnAckAndACancel()
    {
        HistoryBuilder history = FullLifecycle();
        history.Enqueue(2, (50, 60), 9);
        history.Final(1, (1, JobState.Succeeded, "p1"), (2, JobState.Succeeded, "p2"));
        history.Final(2);
        Fails("P1", "although no client requested it", LossChecker.Check, Without(history, 2));
    }

    [Fact]
    public void P4TwoJobsDoNotHoldAKeyAtOnce()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u");
        history.Enqueue(2, (20, 30), 2, unique: "u");
        Fails("P4", "holds the key", UniqueChecker.Check, history);
        history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u");
        history.Enqueue(2, (20, 30), 2, unique: "u", queue: "other");
        UniqueChecker.Check(history.Record());
    }

    [Fact]
    public void P4AnAbandonedCallMayBeAppliedLater()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u", until: UniqueUntil.Window, windowMs: 1_000);
        Operation open = history.Enqueue(2, (20, 30), 2, unique: "u");
        Fails("P4", "holds the key", UniqueChecker.Check, history);
        open.End = OperationEnd.Info;
        open.FoundInLog = true;
        UniqueChecker.Check(history.Record());
    }

    [Fact]
    public void P4AnUnansweredLeaseRequestReleasesNoKeyIfTheLogGrantedItNothing()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u");
        history.Lease(9, (12, 14), null, 1);
        history.Enqueue(2, (20, 30), 2, unique: "u");
        RunRecord unknown = history.Record();
        UniqueChecker.Check(unknown);
        var known = new RunRecord(unknown.History)
        {
            Truth = GroundTruth.Replay(
                unknown.History,
                [
                    [],
                ]
            ),
        };
        Assert.Contains(
            "holds the key",
            Assert.Throws<PropertyViolatedException>(() => UniqueChecker.Check(known)).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void P4TheHolderDeterminesHowLongAKeyIsHeld()
    {
        HistoryBuilder leased = new();
        leased.Enqueue(1, (0, 10), 1, unique: "u", until: UniqueUntil.Leased);
        leased.Lease(1, (20, 30), 2, 1);
        leased.Enqueue(2, (40, 50), 3, unique: "u");
        UniqueChecker.Check(leased.Record());
        HistoryBuilder finished = new();
        finished.Enqueue(1, (0, 10), 1, unique: "u");
        finished.Lease(1, (20, 30), 2, 1, leaseMs: 1_000);
        finished.Enqueue(2, (40, 50), 3, unique: "u");
        Fails("P4", "holds the key", UniqueChecker.Check, finished);
        HistoryBuilder acked = new();
        acked.Enqueue(1, (0, 10), 1, unique: "u");
        acked.Lease(1, (20, 30), 2, 1, leaseMs: 1_000);
        acked.Ack(1, (32, 45), 3, 1);
        acked.Enqueue(2, (40, 50), 4, unique: "u");
        UniqueChecker.Check(acked.Record());
        foreach (int at in new[] { 300, 1_000 })
        {
            HistoryBuilder window = new();
            window.Enqueue(1, (0, 10), 1, unique: "u", until: UniqueUntil.Window, windowMs: 1_000);
            window.Lease(1, (20, 30), 2, 1);
            window.Ack(1, (32, 45), 3, 1);
            window.Enqueue(2, (at, at + 10), 4, unique: "u");
            if (at == 300)
                Fails("P4", "holds the key", UniqueChecker.Check, window);
            else
                UniqueChecker.Check(window.Record());
        }
    }

    [Fact]
    public void P4AnExtendMayMakeTheLastLeaseShorter()
    {
        foreach ((long extendMs, bool holds) in new[] { (20L, true), (5_000L, false) })
        {
            HistoryBuilder history = new();
            history.Enqueue(1, (0, 10), 1, unique: "u");
            history.Lease(1, (20, 30), 2, 1, leaseMs: 5_000);
            history.OnLease(OperationKind.Extend, 1, (40, 50), 3, 1, delayMs: extendMs);
            history.Enqueue(2, (300, 310), 4, unique: "u");
            if (holds)
                UniqueChecker.Check(history.Record());
            else
                Fails("P4", "holds the key", UniqueChecker.Check, history);
        }

        HistoryBuilder open = new();
        open.Enqueue(1, (0, 10), 1, unique: "u");
        open.Lease(1, (20, 30), 2, 1, leaseMs: 5_000);
        open.OnLease(OperationKind.Extend, 1, (40, 50), null, 1, delayMs: 5_000);
        open.Enqueue(2, (300, 310), 4, unique: "u");
        UniqueChecker.Check(open.Record());
    }

    [Fact]
    public void P4ADuplicateNamesTheHolder()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, unique: "u");
        history.Enqueue(1, (20, 30), 2, payload: "other", unique: "u", created: false);
        UniqueChecker.Check(history.Record());
        history.Enqueue(7, (40, 50), 3, payload: "third", unique: "u", created: false);
        Fails("P4", "no call created", UniqueChecker.Check, history);
        HistoryBuilder finished = new();
        finished.Enqueue(1, (0, 10), 1, unique: "u");
        finished.Lease(1, (20, 30), 2, 1);
        finished.Ack(1, (32, 45), 3, 1);
        finished.Enqueue(1, (50, 60), 4, payload: "other", unique: "u", created: false);
        Fails("P4", "was finished", UniqueChecker.Check, finished);
    }

    [Fact]
    public void P5AJobIsNotLeasedBeforeItIsDue()
    {
        foreach ((int at, bool holds) in new[] { (100, false), (1_000, true) })
        {
            HistoryBuilder history = new();
            history.Enqueue(1, (0, 10), 1, delayMs: 1_000);
            history.Lease(1, (at, at + 10), 2, 1);
            if (holds)
                EarlyChecker.Check(history.Record());
            else
                Fails("P5", "too early", record => EarlyChecker.Check(record), history);
        }

        HistoryBuilder ahead = new();
        ahead.Enqueue(1, (0, 10), 1, delayMs: 1_000);
        ahead.Lease(1, (100, 110), 2, 1, pullAheadMs: 2_000);
        EarlyChecker.Check(ahead.Record());
    }

    [Fact]
    public void P5AJobIsNotLeasedDuringTheDelayOfANackReleaseOrReschedule()
    {
        foreach (OperationKind kind in new[] { OperationKind.Nack, OperationKind.Release, OperationKind.Reschedule })
        {
            HistoryBuilder history = TwoLeases(secondAtMs: 300, beforeSecond: history =>
                history.OnLease(kind, 2, (90, 95), 10, 2, delayMs: 1_000)
            );
            Fails("P5", "too early", record => EarlyChecker.Check(record), history);
            history = TwoLeases(secondAtMs: 1_100, beforeSecond: history =>
                history.OnLease(kind, 2, (90, 95), 10, 2, delayMs: 1_000)
            );
            EarlyChecker.Check(history.Record());
        }
    }

    [Theory]
    [InlineData(1, 1_000, true)]
    [InlineData(1, 900, false)]
    [InlineData(3, 4_000, true)]
    [InlineData(3, 3_000, false)]
    [InlineData(9, 5_000, true)]
    public void P5ANackWithoutADelayWaitsForTheBackOff(long attempt, int backOffMs, bool holds)
    {
        // The checker requires only 90% of the backoff to pass, because the cluster's clock may run faster than the test's.
        int secondAtMs = 100 + (backOffMs * 9 / 10);
        var retry = new RetryPolicy(BackoffKind.Exponential, 1_000, 5_000, 200_000);
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8, retry: retry);
        history.Lease(2, (70, 80), 9, 2, attempt: attempt);
        history.OnLease(OperationKind.Nack, 2, (95, 98), 10, 2);
        history.Lease(2, (secondAtMs, secondAtMs + 5), 11, 3, attempt: attempt + 1, pullAheadMs: 10_000);
        if (holds)
            EarlyChecker.Check(history.Record());
        else
            Fails("P5", "too early", record => EarlyChecker.Check(record), history);
    }

    [Fact]
    public void P5AJobWithoutAPolicyHasTheBuiltInOneUnlessItsQueueMayHaveOne()
    {
        HistoryBuilder history = TwoLeases(
            secondAtMs: 4_000,
            beforeSecond: history => history.OnLease(OperationKind.Nack, 2, (90, 95), 10, 2),
            backsOff: true
        );
        Fails("P5", "too early", record => EarlyChecker.Check(record), history);
        history.Add(
            new Operation
            {
                Id = 9,
                Kind = OperationKind.PutQueue,
                Shard = default,
                InvokedNs = 1,
                ReturnedNs = 2,
                Queue = "q",
            },
            1
        );
        EarlyChecker.Check(history.Record());
    }

    [Fact]
    public void P6ACallSeesEveryCallThatReturnedBeforeIt()
    {
        HistoryBuilder history = FullLifecycle();
        history.Read(1, (400, 410), 2, JobState.Leased, 2);
        Fails("P6", "had returned", ReadChecker.Check, history);
        history = FullLifecycle();
        history.Read(1, (400, 410), 2, JobState.Leased, 2, stale: true);
        ReadChecker.Check(history.Record());
        history = FullLifecycle();
        history.Read(1, (1, 410), 1, JobState.Ready, 1);
        ReadChecker.Check(history.Record());
        history = FullLifecycle();
        history.Read(1, (400, 410), 0, JobState.Succeeded, 3);
        Fails("P6", "no index", ReadChecker.Check, history);
    }

    [Fact]
    public void P6APaginatedListingNamesEachQueueOnce()
    {
        static HistoryBuilder BuildHistory(params string[][] pages)
        {
            HistoryBuilder history = new();
            foreach ((int at, string name) in new[] { (0, "a"), (20, "b"), (40, "c") })
                history.Enqueue(at + 1, (at, at + 5), at + 1, queue: name);
            // The listing may omit the queue "bygone": its only job is never seen again, so the queue may have been removed.
            history.Enqueue(80, (50, 55), 60, queue: "bygone");
            history.Enqueue(90, (110, 120), 99, queue: "d");
            history.Final(1, (1, JobState.Succeeded, "p1"), (21, JobState.Dead, "p21"), (90, JobState.Dead, "p90"));
            history.Lease(41, (500, 510), 200, 3, queue: "c");
            for (int i = 0; i < pages.Length; i++)
            {
                history.Add(
                    new Operation
                    {
                        Id = 10 + i,
                        Kind = OperationKind.ListQueues,
                        Shard = default,
                        InvokedNs = (100 + (10 * i)) * 1_000_000,
                        ReturnedNs = (105 + (10 * i)) * 1_000_000,
                        FirstPage = 10,
                        After = i == 0 ? null : pages[i - 1][^1],
                        Limit = 2,
                        Names = pages[i],
                    },
                    70 + i
                );
            }

            return history;
        }

        ListingChecker.Check(BuildHistory(["a", "b"], ["c"]).Record());
        ListingChecker.Check(BuildHistory(["a", "b"], ["c", "d"], []).Record());
        // The last page read is full, so more pages may follow. The missing queue "c" is therefore not a violation.
        ListingChecker.Check(BuildHistory(["a", "b"]).Record());
        Fails("P6", "is not listed", ListingChecker.Check, BuildHistory(["a", "c"], []));
        Fails("P6", "is not listed", ListingChecker.Check, BuildHistory(["a"]));
        Fails("P6", "had already reached b", ListingChecker.Check, BuildHistory(["a", "b"], ["b", "c"], []));
        Fails("P6", "but the limit was 2", ListingChecker.Check, BuildHistory(["a", "b", "c"]));
    }

    [Theory]
    [InlineData(1_100, 0, true)]
    [InlineData(1_101, 0, false)]
    [InlineData(1_101, 10, true)]
    public void P5ARescheduleWithATimeIsNotGrantedBeforeIt(long runAtMs, long pullAheadMs, bool holds)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8);
        history.Lease(2, (70, 80), 9, 2);
        history.OnLease(OperationKind.Reschedule, 2, (90, 95), 10, 2, runAtMs: runAtMs);
        history.Lease(2, (100, 110), 11, 3, pullAheadMs: pullAheadMs);
        RunRecord record = history.Record(stamps: index => index * 100);
        if (holds)
            EarlyChecker.Check(record);
        else
            Fails("P5", "before the time", record => EarlyChecker.Check(record), record);
    }

    [Fact]
    public void P8VersionsNeverDecreaseAndStateTransitionsAreValid()
    {
        HistoryBuilder falls = new();
        falls.Read(1, (0, 10), 5, JobState.Leased, 4);
        falls.Read(1, (20, 30), 6, JobState.Ready, 3);
        Fails("P8", "shows version 3", MonotoneChecker.Check, falls);
        HistoryBuilder client = new();
        client.Read(1, (0, 10), 6, JobState.Leased, 4, client: 1);
        client.Read(1, (20, 30), 5, JobState.Ready, 3, client: 1);
        Fails("P8", "the same client saw", MonotoneChecker.Check, client);
        HistoryBuilder two = new();
        two.Read(1, (0, 10), 6, JobState.Leased, 4, client: 1);
        two.Read(1, (20, 30), 5, JobState.Ready, 3, client: 2);
        MonotoneChecker.Check(two.Record());
        HistoryBuilder same = new();
        same.Read(1, (0, 10), 5, JobState.Leased, 4);
        same.Read(1, (20, 30), 6, JobState.Ready, 4);
        Fails("P8", "version 4 is", MonotoneChecker.Check, same);
        HistoryBuilder risen = new();
        risen.Read(1, (0, 10), 5, JobState.Dead, 4);
        risen.Read(1, (20, 30), 6, JobState.Ready, 5);
        Fails("P8", "became Ready", MonotoneChecker.Check, risen);
    }

    [Theory]
    [InlineData(OperationKind.Ack, AttemptOutcome.Expired, true)]
    [InlineData(OperationKind.Ack, AttemptOutcome.Failed, false)]
    [InlineData(OperationKind.Nack, AttemptOutcome.Expired, false)]
    public void P8ADeadJobSucceedsByALateAckOnly(OperationKind kind, AttemptOutcome lastAttempt, bool holds)
    {
        HistoryBuilder history = new();
        Operation dead = history.Read(1, (0, 10), 5, JobState.Dead, 4);
        dead.Found = dead.Found! with { Attempts = [new SeenAttempt("w", lastAttempt)] };
        history.OnLease(kind, 1, (20, 30), 6, 1);
        history.Read(1, (40, 50), 7, JobState.Succeeded, 5);
        if (holds)
            MonotoneChecker.Check(history.Record());
        else
            Fails("P8", "became Succeeded", MonotoneChecker.Check, history);
    }

    [Fact]
    public void P9AKeyHasOneOutcome()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1, key: "k", body: "b");
        history.Enqueue(1, (20, 30), 2, key: "k", body: "b", created: true, replayed: true);
        IdempotencyChecker.Check(history.Record());
        history.Enqueue(2, (40, 50), 3, payload: "p1", key: "k", body: "b");
        Fails("P9", "was new to", IdempotencyChecker.Check, history);
        HistoryBuilder other = new();
        other.Enqueue(1, (0, 10), 1, key: "k", body: "b");
        other.Enqueue(2, (20, 30), 2, key: "k", body: "b", replayed: true);
        Fails("P9", "other jobs", IdempotencyChecker.Check, other);
        HistoryBuilder body = new();
        body.Enqueue(1, (0, 10), 1, key: "k", body: "b");
        body.Enqueue(1, (20, 30), 2, key: "k", body: "another", replayed: true);
        Fails("P9", "another body", IdempotencyChecker.Check, body);

        // An idempotency key expires after an hour. If a node resends the first call after that, it may create a second job, and
        // a later call with the same key may return that job. The checker must accept this.
        HistoryBuilder late = new();
        late.Enqueue(1, (0, 10), 1, key: "k", body: "b");
        late.Enqueue(2, (3_700_000, 3_700_010), 2, key: "k", body: "b", replayed: true);
        IdempotencyChecker.Check(late.Record());
    }

    [Fact]
    public void P9ARepeatedLeaseCallReturnsTheFirstOutcome()
    {
        foreach (
            OperationKind kind in new[]
            {
                OperationKind.Nack,
                OperationKind.Extend,
                OperationKind.Release,
                OperationKind.Reschedule,
            }
        )
        {
            HistoryBuilder history = TwoLeases(secondAtMs: 300, beforeSecond: history =>
                history.OnLease(kind, 2, (90, 95), 10, 2, key: "k", body: "b")
            );
            history.OnLease(kind, 2, (400, 410), 12, 2, key: "k", body: "b", replayed: true, expiresAtMs: 95);
            IdempotencyChecker.Check(history.Record());
            history.OnLease(
                kind,
                2,
                (420, 430),
                13,
                2,
                LeaseVerbStatus.LeaseLost,
                key: "k",
                body: "b",
                replayed: true,
                expiresAtMs: 95
            );
            Fails("P9", "a different outcome for its leases", IdempotencyChecker.Check, history);
            HistoryBuilder twice = TwoLeases(secondAtMs: 300, beforeSecond: history =>
                history.OnLease(kind, 2, (90, 95), 10, 2, key: "k", body: "b")
            );
            twice.OnLease(kind, 2, (400, 410), 12, 2, LeaseVerbStatus.LeaseLost, key: "k", body: "b");
            Fails("P9", "was new to", IdempotencyChecker.Check, twice);
        }

        HistoryBuilder extended = TwoLeases(secondAtMs: 300, beforeSecond: history =>
            history.OnLease(OperationKind.Extend, 2, (90, 95), 10, 2, key: "k", body: "b")
        );
        extended.OnLease(OperationKind.Extend, 2, (400, 410), 12, 2, key: "k", body: "b", replayed: true, expiresAtMs: 900);
        Fails("P9", "a different outcome for its leases", IdempotencyChecker.Check, extended);
    }

    [Fact]
    public void P2ARepeatedExtendDoesNotExtendAgain()
    {
        HistoryBuilder history = TwoLeases(secondAtMs: 300, beforeSecond: history =>
        {
            history.OnLease(OperationKind.Extend, 2, (82, 84), 10, 2, delayMs: 5_000, key: "k", body: "b");
            history.OnLease(OperationKind.Extend, 2, (86, 88), 10, 2, delayMs: 50);
            history.OnLease(OperationKind.Extend, 2, (90, 95), 10, 2, delayMs: 5_000, key: "k", body: "b", replayed: true);
        });
        FenceChecker.Check(history.Record());
    }

    [Fact]
    public void P9ARequestCreatesOneJob()
    {
        HistoryBuilder twice = new();
        twice.Enqueue(1, (0, 10), 1, payload: "p");
        twice.Enqueue(2, (0, 10), 2, payload: "p");
        Fails("P9", "payload p belongs to both", IdempotencyChecker.Check, twice);
        HistoryBuilder stored = FullLifecycle();
        stored.Final(2, (1, JobState.Succeeded, "p1"), (4, JobState.Dead, "p1"));
        Fails("P9", "was enqueued once", IdempotencyChecker.Check, stored);
    }

    [Fact]
    public void P11TheClusterRecoversAndAllNodesConverge()
    {
        Fails("P11", "nothing was acknowledged", LivenessChecker.Check, FullLifecycle().Record(healedMs: 1_000, recoveryMs: 10));
        HistoryBuilder open = FullLifecycle();
        open.Final(2, (1, JobState.Leased, "p1"));
        Fails("P11", "still Leased", LivenessChecker.Check, open);
        HistoryBuilder less = FullLifecycle();
        less.Final(2);
        Fails("P11", "has 1 jobs", LivenessChecker.Check, less);
        HistoryBuilder other = FullLifecycle();
        other.Final(2, (1, JobState.Dead, "p1"));
        Fails("P11", "is Succeeded", LivenessChecker.Check, other);
    }

    private static HistoryBuilder FullLifecycle()
    {
        HistoryBuilder history = new();
        history.Enqueue(1, (0, 10), 1);
        history.Lease(1, (20, 30), 2, 1);
        history.Read(1, (32, 34), 2, JobState.Leased, 2);
        history.Ack(1, (36, 40), 3, 1);
        history.Final(1, (1, JobState.Succeeded, "p1"));
        history.Final(2, (1, JobState.Succeeded, "p1"));
        return history;
    }

    /// <summary>
    /// Builds a history in which job 2 is leased twice: for 100 ms with fencing token 2 by a call from 70 to 80 ms, and at
    /// <c>secondAtMs</c> with token 3. The job has the default backoff if <c>backsOff</c> is set, and otherwise none.
    /// </summary>
    private static HistoryBuilder TwoLeases(int secondAtMs, Action<HistoryBuilder>? beforeSecond = null, bool backsOff = false)
    {
        HistoryBuilder history = new();
        history.Enqueue(2, (50, 60), 8, retry: backsOff ? null : new RetryPolicy(BackoffKind.Fixed, 0, 0, 0));
        history.Lease(2, (70, 80), 9, 2);
        beforeSecond?.Invoke(history);
        history.Lease(2, (secondAtMs, secondAtMs + 5), 11, 3, attempt: 2);
        return history;
    }

    [Theory]
    [InlineData(null, 500, false)]
    [InlineData(10_000L, 500, false)]
    [InlineData(100L, 500, true)]
    [InlineData(100L, 60, false)]
    public void P4QueueSettingsReleaseAKeyOnlyAfterTheirExpiryAge(long? ageMs, int secondAtMs, bool holds)
    {
        var history = new HistoryBuilder();
        Operation put = history.Add(
            new Operation
            {
                Id = 1,
                Kind = OperationKind.PutQueue,
                Shard = default,
                InvokedNs = 1,
                ReturnedNs = 2,
                Queue = "q",
            },
            1
        );
        put.ExpireAfterMs = ageMs;
        history.Enqueue(1, (10, 20), 5, unique: "u");
        history.Enqueue(2, (secondAtMs, secondAtMs + 5), 7, unique: "u");
        if (holds)
            UniqueChecker.Check(history.Record());
        else
            Fails("P4", "holds the key until", UniqueChecker.Check, history);
    }

    private static HistoryBuilder Without(HistoryBuilder history, int node)
    {
        history.RemoveFinal(node);
        return history;
    }

    private static void Fails(string property, string finding, Action<RunRecord> check, HistoryBuilder history) =>
        Fails(property, finding, check, history.Record());

    private static void Fails(string property, string finding, Action<RunRecord> check, RunRecord record)
    {
        var violated = Assert.Throws<PropertyViolatedException>(() => check(record));
        Assert.Equal(property, violated.Property);
        Assert.Contains(finding, violated.Message, StringComparison.Ordinal);
    }
}
