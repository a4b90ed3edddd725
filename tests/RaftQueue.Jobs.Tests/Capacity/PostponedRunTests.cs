using RaftQueue.Checkers.Model;
using RaftQueue.Jobs.Tests.Support;
using RaftQueue.Primitives;

namespace RaftQueue.Jobs.Tests.Capacity;

/// <summary>Tests the runs of schedules that are refused because the state or the table of queues is full.</summary>
public sealed class PostponedRunTests : IDisposable
{
    private const long Start = 1_000_000;
    private const long Second = 1_000;

    private readonly Shard _shard = new(new Replica(checkReads: false)) { Now = Start };
    private readonly List<long> _fired = [];

    public void Dispose() => _shard.Dispose();

    [Theory]
    [InlineData(MissedChoice.All, 1)]
    [InlineData(MissedChoice.One, 39)]
    [InlineData(MissedChoice.Skip, 40)]
    public void TheMissedPolicyDecidesAboutRunsThatAFullStateMadeLate(MissedChoice missed, int firstSecond)
    {
        Put("s", "a", missed);
        Configure(new() { StateHighWaterPages = 1 });
        for (int i = 0; i < 100; i++)
            Pass(Second);
        Assert.Empty(_fired);
        _shard.Replica.Reopen();
        Assert.Equal(Start + Second, _shard.Store.ScheduleOverdueSinceMs);

        Configure(new());
        Pass(0);

        Assert.Equal(Seconds(firstSecond, 100), _fired);
        Assert.Equal(long.MaxValue, _shard.Store.ScheduleOverdueSinceMs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ARunWaitsUntilItsQueueExistsOrCanBeCreated(bool isCreatedByAProducer)
    {
        Configure(new() { MaxQueues = 1 });
        Put("s", "a");
        Delete("a");
        _shard.Enqueue("other", new PlainJob());
        Pass(5 * Second);
        Pass(5 * Second);
        Assert.Empty(_fired);
        Assert.Equal(Start + _shard.Store.Settings.DefaultKeepMs, _shard.Store.NextDueMs); // only the deletion's record expires

        if (isCreatedByAProducer)
        {
            // The table has room only in the middle of this entry.
            Command[] commands =
            [
                new(CommandType.DeleteQueue, Incarnation.None, 0, Bodies.DeleteQueue("other", force: true)),
                new(CommandType.Enqueue, Incarnation.None, 0, Bodies.Enqueue("a", single: true, [new PlainJob()])),
            ];
            _shard.RunTogether(commands);
        }
        else
        {
            Delete("other");
        }

        Pass(0);
        Assert.Equal(Seconds(1, 10), _fired);
    }

    [Fact]
    public void AScheduleWithoutAQueueDoesNotHoldBackTheOthers()
    {
        Configure(new() { MaxQueues = 2 });
        Put("first", "deleted");
        Put("second", "a");
        Delete("deleted");
        _shard.Enqueue("other", new PlainJob());
        Configure(new() { MaxQueues = 2, StateHighWaterPages = 1 });
        Pass(Second);

        Configure(new() { MaxQueues = 2 });
        Pass(2 * Second);

        Assert.Equal(Seconds(1, 3), _fired);
    }

    [Fact]
    public void ManyPostponedSchedulesNeedNoLogEntriesAndAllCatchUp()
    {
        const int Schedules = (2 * JobLimits.TimersPerEntry) + 1;
        for (int i = 0; i < Schedules; i++)
            Put($"s{i}", "a");
        Configure(new() { StateHighWaterPages = 1 });
        Pass(Second);
        Assert.Equal((long.MaxValue, false), (_shard.Store.NextDueMs, _shard.Store.AwaitsScheduleTimes));

        _shard.Now += Second;
        Configure(new());
        Pass(0);

        Assert.Equal(2 * Schedules, _fired.Count);
    }

    [Fact]
    public void PausingAScheduleDropsItsPostponedRuns()
    {
        Put("s", "a");
        Configure(new() { StateHighWaterPages = 1 });
        Pass(3 * Second);
        _shard.Run(CommandType.PauseSchedule, Bodies.Schedule("s"));
        Pass(0);
        _shard.Run(CommandType.ResumeSchedule, Bodies.Schedule("s"));
        Configure(new());
        Pass(Second);
        Assert.Equal(Seconds(4, 4), _fired);
    }

    private static IEnumerable<long> Seconds(int first, int last) =>
        Enumerable.Range(first, last - first + 1).Select(second => Start + (second * Second));

    private void Configure(ReplicatedSettings settings) => Run(CommandType.Settings, Bodies.Settings(settings));

    private void Delete(string queue) => Run(CommandType.DeleteQueue, Bodies.DeleteQueue(queue, force: true));

    private void Put(string name, string queue, MissedChoice missed = MissedChoice.All)
    {
        var schedule = new PlainSchedule
        {
            EveryMs = Second,
            Queue = queue,
            Missed = missed,
        };
        Run(CommandType.PutSchedule, Bodies.PutSchedule(name, schedule));
        Pass(0);
    }

    /// <summary>Advances the clock, and proposes run times and ticks for as long as a leader would.</summary>
    private void Pass(long milliseconds)
    {
        _shard.Now += milliseconds;
        while (true)
        {
            if (_shard.Store.NextDueMs <= _shard.Now)
                Run(CommandType.Tick, Bodies.Empty());
            else if (_shard.Store.AwaitsScheduleTimes)
                ProposeTimes(_shard.Store.AwaitingTimes().First());
            else
                return;
        }
    }

    private void ProposeTimes(ScheduleTiming timing)
    {
        long[] times = [.. Enumerable.Range(1, timing.FreeCapacity).Select(i => timing.AfterMs + (i * Second))];
        string name = System.Text.Encoding.UTF8.GetString(timing.Name);
        Run(CommandType.ScheduleTimes, Bodies.ScheduleTimes(name, timing.Number, timing.AfterMs, times));
    }

    private void Run(CommandType type, byte[] body)
    {
        _shard.Run(type, body);
        _fired.AddRange(_shard.Replica.Output.Created!.Select(id => _shard.Replica.Snapshot(id)!.ScheduledFor!.Value));
    }
}
