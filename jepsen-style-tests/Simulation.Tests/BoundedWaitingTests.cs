using RaftQueue.Checkers;

namespace RaftQueue.Simulation.Tests;

public sealed class BoundedWaitingTests
{
    [Theory]
    [Trait("Category", "Long")]
    [InlineData(6)] // A queue that is polled without a wait, and a reservation for a job of a lower priority.
    [InlineData(9)] // A borrowed permit that was returned before the worker's next request.
    [InlineData(12)] // A job whose two limits other shards keep exhausted.
    [InlineData(21)] // Two queues that share a limit in a cluster of four shards.
    [InlineData(346)] // A job that needs a slow rate and a concurrency limit.
    [InlineData(447)] // Reservations for one job after another, while it is another queue's turn.
    [InlineData(98173731079310)] // A queue that gets no offer, because every permit is reserved for another queue's job.
    [InlineData(115000668462966)] // A reserved permit that was lent while the job's other permit was being fetched.
    [InlineData(227209019029169)] // A backlog of a higher priority that reserves and uses every permit of a slow rate.
    [InlineData(218596504827325)] // A queue whose last offer was made under the previous leader.
    [InlineData(128402855879035)] // A backlog of a higher priority that uses all of its queue's turns.
    [InlineData(123900109597473)] // A backlog of a higher priority that occupies its queue's only worker.
    public void NoJobStarves(ulong replay) => Assert.Null(WaitingProperty.FindFailure(replay));

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1)]
    [InlineData(12)]
    public void ShortPollsThatWaitForATurnKeepAJobsReservation(ulong seed)
    {
        WaitingCase.NamedLimit[] limits = [new(2, null, IsPattern: true), new(1, null)];
        WaitingCase.JobKind[] kinds = [new(0, 0, [0]), new(2, 0, [1]), new(1, 9, [0, 1], ArrivesAtMs: 6_000, Count: 20)];
        var worker = new WaitingCase.Worker([0], Slots: 4, WaitMs: 20_000, PauseMs: 0, CarriesAcks: false);
        WaitingCase.Worker[] workers =
        [
            worker,
            worker with
            {
                Queues = [1],
                WaitMs = 0,
                PauseMs = 155,
            },
            worker with
            {
                Queues = [2],
            },
        ];
        using var run = new WaitingRun(
            new WaitingCase(seed, Shards: 4, MaxJobMs: 60_000, limits, kinds, workers, HasGroups: false)
        );
        run.Execute();
        Assert.Equal(20, run.Started.Count(start => start.Kind == 2));
    }

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1)]
    [InlineData(4)]
    public void RivalsWithAsManyLimitsStarveAJobOnlyInVersion2(int shards) =>
        AssertCorrected(
            "younger jobs used each",
            version: 2,
            shards,
            new(0, 0, [0, 3]),
            new(0, 0, [1, 2]),
            new(0, 9, [0, 2], 6_000, Count: 1)
        );

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    [InlineData(4, 0)]
    public void AReservationBlocksAHigherPriorityOnlyInVersion2(int shards, int urgentQueue) =>
        AssertCorrected(
            "beside idle permits",
            version: 2,
            shards,
            new(0, 0, [0], Count: 1, DurationMs: 90_000),
            new(0, 0, [0, 2], 6_000, Count: 1),
            new(0, 0, [2], 8_000),
            new(urgentQueue, 9, [2], 20_000, Count: 5)
        );

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(1)]
    [InlineData(4)]
    public void ARivalWithFewerLimitsStopsOtherCustomersOnlyInVersion3(int shards) =>
        AssertCorrected(
            "beside idle permits",
            version: 3,
            shards,
            new(0, 0, [0], Count: 1, DurationMs: 90_000),
            new(0, 0, [0, 2], 6_000, Count: 1),
            new(0, 0, [2], 8_000, Count: 1),
            new(0, 0, [1, 2], 20_000)
        );

    [Fact]
    public void APermitIsOwedToTheFirstQueueOfTheRequest()
    {
        Repeat(secondQueuesLimit: 0, kinds: [0, 2]);
        Exception reversed = Assert.Throws<PropertyViolatedException>(() => Repeat(secondQueuesLimit: 0, kinds: [1, 2]));
        Assert.Contains("queue 0, priority 0, limits [0] had room", reversed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AJobWithItsOwnLimitMustNotStarveInTheSecondQueue()
    {
        Exception starved = Assert.Throws<PropertyViolatedException>(() => Repeat(secondQueuesLimit: 1, kinds: [0, 2]));
        Assert.Contains("queue 1, priority 9, limits [1] had room", starved.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(9, 4, true)]
    [InlineData(9, 40, false)]
    [InlineData(0, 4, false)]
    public void APermitMayStayIdleOnlyUntilAJobOfAHigherPriorityUsesIt(int priority, int startsPerUse, bool isAllowed)
    {
        var worker = new WaitingCase.Worker([0], Slots: 1, WaitMs: 0, PauseMs: 0, CarriesAcks: false);
        WaitingCase.JobKind[] jobs = [new(0, 0, [0]), new(0, priority, [0, 1]), new(0, 0, [])];
        WaitingCase.NamedLimit[] limits = [new(1, null), new(null, startsPerUse * 3_000)];
        var checker = new WaitingChecker(new(1, 1, 3_000, limits, jobs, [worker], HasGroups: false));
        Exception? violation = Record.Exception(() =>
        {
            for (int i = 0; i < 40; i++)
            {
                int kind = i % startsPerUse == 0 ? 1 : 2;
                checker.Start(kind, worker, new HashSet<int>(), nowMs: i * 3_000);
                checker.Finish(kind);
            }
        });
        Assert.Equal(isAllowed ? null : typeof(PropertyViolatedException), violation?.GetType());
    }

    [Theory]
    [InlineData(0, 9, true)]
    [InlineData(0, 0, false)]
    [InlineData(1, 9, false)]
    public void AJobWithTwoLimitsYieldsOnlyToAHigherPriorityInItsQueue(int queue, int priority, bool isAllowed)
    {
        var worker = new WaitingCase.Worker([], Slots: 1, WaitMs: 0, PauseMs: 0, CarriesAcks: false);
        WaitingCase.JobKind[] jobs = [new(0, 0, [0, 1]), new(1, 0, [0]), new(1, 0, [1]), new(queue, priority, [1])];
        var checker = new WaitingChecker(new(1, 1, 3_000, [new(1, null), new(1, null)], jobs, [worker], HasGroups: false));
        Exception? violation = Record.Exception(() =>
        {
            for (int i = 0; i < 40; i++)
            {
                checker.Start(1 + (i % 3), worker, new HashSet<int> { 0 }, nowMs: i * 3_000);
                checker.Finish(1 + (i % 3));
            }
        });
        Assert.Equal(isAllowed ? null : typeof(PropertyViolatedException), violation?.GetType());
    }

    [Theory]
    [InlineData(9, false, true)]
    [InlineData(9, true, false)]
    [InlineData(0, false, false)]
    public void AQueueMissesItsTurnsOnlyIfAHigherPriorityOccupiesAllItsWorkers(int priority, bool hasFreeSlot, bool isAllowed)
    {
        var worker = new WaitingCase.Worker([], Slots: 1, WaitMs: 0, PauseMs: 0, CarriesAcks: false);
        WaitingCase.JobKind[] jobs = [new(0, 0, [0]), new(1, 0, [0]), new(0, priority, [])];
        var checker = new WaitingChecker(new(1, 1, 3_000, [new(1, null)], jobs, [worker], HasGroups: false));
        Exception? violation = Record.Exception(() =>
        {
            for (int i = 0; i < 40; i++)
            {
                HashSet<int> idleQueues = hasFreeSlot || i % 2 == 0 ? [0] : [];
                checker.Start(1 + (i % 2), worker, idleQueues, nowMs: i * 3_000);
                checker.Finish(1 + (i % 2));
            }
        });
        Assert.Equal(isAllowed ? null : typeof(PropertyViolatedException), violation?.GetType());
    }

    private static void AssertCorrected(string violation, byte version, int shards, params WaitingCase.JobKind[] kinds)
    {
        var worker = new WaitingCase.Worker([0], Slots: 5, WaitMs: 20_000, PauseMs: 0, CarriesAcks: false);
        WaitingCase.NamedLimit[] limits =
        [
            new(1, null, IsPattern: true),
            new(1, null, IsPattern: true),
            new(1, null),
            new(1, null),
        ];
        var waiting = new WaitingCase(
            Seed: 1,
            shards,
            5_000,
            limits,
            kinds,
            [worker, worker with { Queues = [1] }],
            HasGroups: false
        );
        using (var previous = new WaitingRun(waiting, version))
            Assert.Contains(
                violation,
                Assert.Throws<PropertyViolatedException>(previous.Execute).Message,
                StringComparison.Ordinal
            );
        using var current = new WaitingRun(waiting);
        current.Execute();
    }

    /// <summary>Checks a history in which a worker of two queues receives these kinds of jobs in turn.</summary>
    private static void Repeat(int secondQueuesLimit, int[] kinds)
    {
        var worker = new WaitingCase.Worker([0, 1], Slots: 1, WaitMs: 0, PauseMs: 0, CarriesAcks: false);
        WaitingCase.JobKind[] jobs = [new(0, 0, [0]), new(1, 9, [secondQueuesLimit]), new(1, 0, [])];
        var checker = new WaitingChecker(new(1, 1, 3_000, [new(1, null), new(1, null)], jobs, [worker], HasGroups: false));
        for (int i = 0; i < 40; i++)
        {
            checker.Start(kinds[i % kinds.Length], worker, new HashSet<int>(), nowMs: i * 3_000);
            checker.Finish(kinds[i % kinds.Length]);
        }
    }
}
