using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;

namespace RaftQueue.Jobs.Tests.Limits;

/// <summary>
/// A job that needs capacity under several named limits is not starved by younger jobs that need it under fewer.
/// </summary>
public sealed class PermitReservationTests : IDisposable
{
    private readonly Shard _shard = new();

    public PermitReservationTests()
    {
        _shard.SetLimit("a", 1);
        _shard.SetLimit("b", 1);
    }

    public void Dispose() => _shard.Dispose();

    /// <summary>
    /// The job needs two limits, and each younger job needs only one of them. The younger jobs finish alternately, so the two
    /// limits are never free at the same time unless capacity is reserved for the older job.
    /// </summary>
    [Theory]
    [InlineData("q", 9, 10)]
    [InlineData("q", 0, 10)]
    [InlineData("q", 9, 60_000)]
    [InlineData("other", 0, 10)]
    public void AJobWithTwoLimitsDoesNotWaitForAllYoungerJobs(string youngerQueue, int priority, long runMs)
    {
        var running = new Queue<LeaseToken>(OccupyBoth());
        JobId both = _shard.Enqueue("q", new PlainJob { Limits = ["a", "b"], Priority = priority })[0];
        for (int i = 0; i < 200; i++)
            _shard.EnqueueLimited(youngerQueue, 1, i % 2 == 0 ? "a" : "b");
        int overtakers = 0;
        while (true)
        {
            _shard.Advance(runMs);
            _shard.Ack(running.Dequeue());
            List<LeaseToken> tokens = [.. _shard.LeaseAll("q"), .. _shard.LeaseAll(youngerQueue)];
            if (tokens.Exists(token => token.Job == both))
                break;
            overtakers += tokens.Count;
            tokens.ForEach(running.Enqueue);
        }

        Assert.InRange(overtakers, 0, 2); // one for each limit
    }

    [Fact]
    public void LimitsOfTheQueueCountAsPermitsThatAJobNeeds()
    {
        _shard.SetQueueLimits("q", "a", "b");
        (JobId both, LeaseToken holdsB) = ReserveA([]);
        _shard.Ack(holdsB);
        Assert.Equal(1, _shard.Store.LeasableCount("q"u8));
        Assert.Equal(both, Assert.Single(_shard.LeaseAll("q")).Job);
    }

    [Fact]
    public void TheReservationEndsWhenNoWorkerPollsTheQueue()
    {
        ReserveA(["a", "b"]);
        for (int i = 0; i < 5; i++)
        {
            _shard.Advance(2000);
            Assert.Empty(_shard.LeaseAll("other"));
            Assert.Empty(_shard.LeaseAll("q"));
        }

        _shard.Advance(6000);
        Assert.Single(_shard.LeaseAll("other"));
    }

    [Theory]
    [InlineData("stop limit")]
    [InlineData("pause")]
    [InlineData("cancel")]
    [InlineData("delete queue")]
    public void TheReservationEndsWhenTheJobCannotStart(string change)
    {
        JobId both = ReserveA(["a", "b"]).Both;
        if (change == "stop limit")
            _shard.SetLimit("b", 0);
        else if (change == "pause")
            _shard.Run(CommandType.Pause, Bodies.Operation("q"));
        else if (change == "cancel")
            _shard.Run(CommandType.Cancel, Bodies.CancelOrRetry(both));
        else
            _shard.Run(CommandType.DeleteQueue, Bodies.DeleteQueue("q", force: true));
        for (int i = 0; i < 3; i++)
        {
            Assert.Empty(_shard.LeaseAll("q"));
            _shard.Ack(Assert.Single(_shard.LeaseAll("other")));
        }
    }

    [Fact]
    public void TheRequestThatEndsAReservationGetsThePermit()
    {
        ReserveA(["a", "b"]);
        _shard.SetLimit("c", 1);
        Assert.Empty(_shard.LeaseAll("q"));
        JobId held = _shard.EnqueueLimited("q", 1, "a")[0];
        _shard.Enqueue("q", new PlainJob { Limits = ["b", "c"], Priority = 9 });
        Assert.Equal(held, Assert.Single(_shard.LeaseAll("q")).Job);
    }

    /// <summary>
    /// Capacity under a rate limit is wasted if it is reserved but not used. It is therefore reserved for a job only once that
    /// job's concurrency limits allow it to run.
    /// </summary>
    [Fact]
    public void ARateIsNotStoppedForAJobThatWaitsForALongRunningJob()
    {
        _shard.SetLimit("api", null, new RateLimit(10, 1000, 1));
        LeaseToken earlier = OccupyBoth()[1];
        JobId both = _shard.EnqueueLimited("q", 1, "api", "b")[0];
        LeaseToken holdsB = PassBToALaterJob(earlier);
        _shard.EnqueueLimited("other", 50, "api");
        for (int i = 0; i < 20; i++)
        {
            _shard.Advance(110);
            Assert.Empty(_shard.LeaseAll("q"));
            Assert.Single(_shard.LeaseAll("other"));
        }

        _shard.Ack(holdsB);
        Assert.Empty(_shard.LeaseAll("q"));
        _shard.Advance(110);
        Assert.Empty(_shard.LeaseAll("other"));
        Assert.Equal(both, Assert.Single(_shard.LeaseAll("q")).Job);
    }

    [Fact]
    public void NothingIsReservedUntilShortlyBeforeAnExhaustedRateHasAPermit()
    {
        const long DayMs = 86_400_000;
        _shard.SetLimit("daily", null, new RateLimit(1, DayMs, 1));
        LeaseToken holdsA = OccupyBoth()[0];
        JobId both = _shard.EnqueueLimited("q", 1, "a", "daily")[0];
        Assert.Empty(_shard.LeaseAll("q"));
        _shard.EnqueueLimited("other", 1, "daily");
        _shard.Ack(Assert.Single(_shard.LeaseAll("other")), holdsA);
        _shard.EnqueueLimited("q", 10, "a");
        for (int i = 0; i < 6; i++)
            _shard.Ack(Assert.Single(_shard.LeaseAll("q")));
        _shard.Advance(DayMs - 1000);
        Assert.Empty(_shard.LeaseAll("q"));
        _shard.Advance(1001);
        Assert.Equal(both, Assert.Single(_shard.LeaseAll("q")).Job);
    }

    private List<LeaseToken> OccupyBoth()
    {
        _shard.EnqueueLimited("first", 1, "a");
        _shard.EnqueueLimited("first", 1, "b");
        return _shard.LeaseAll("first");
    }

    /// <summary>
    /// Sets up a job in queue "q" that needs limits a and b and waits for b. The free capacity of limit a is reserved for that
    /// job, and so is withheld from the jobs in queue "other".
    /// </summary>
    private (JobId Both, LeaseToken HoldsB) ReserveA(string[] ownLimits)
    {
        List<LeaseToken> first = OccupyBoth();
        JobId both = _shard.EnqueueLimited("q", 1, ownLimits)[0];
        List<JobId> younger = _shard.EnqueueLimited("other", 9, "a");
        LeaseToken holdsB = PassBToALaterJob(first[1]);
        _shard.Ack(first[0]);
        _shard.Ack(Assert.Single(_shard.LeaseAll("other")));
        Assert.Empty(_shard.LeaseAll("other"));
        Assert.Equal(("b", "a"), (_shard.HeldBackBy(both), _shard.HeldBackBy(younger[1])));
        return (both, holdsB);
    }

    /// <summary>A job reserves nothing while it waits for an earlier one.</summary>
    private LeaseToken PassBToALaterJob(LeaseToken earlier)
    {
        Assert.Empty(_shard.LeaseAll("q"));
        _shard.EnqueueLimited("first", 1, "b");
        _shard.Ack(earlier);
        return Assert.Single(_shard.LeaseAll("first"));
    }
}
